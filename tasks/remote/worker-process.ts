import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { scriptType } from '../../scheduler/model/index.js';
import type { NodeConfig } from '../../service/config/config.js';
import { externalExecutors } from '../../service/executors/external-executors.js';
import type { InstanceFinder } from '../../service/executors/http/service-executor.js';
import { FailureLog } from '../../service/log/failure-log.js';
import { lineLog } from '../../service/log/log.js';
import { OrphanCollector } from '../../service/process/orphans.js';
import { endOnSignals } from '../../service/process/stop-signals.js';
import { nodeClock } from '../backend/node-clock.js';
import { NodeTransport, WORKER_IDLE_MS } from './node-transport.js';
import { RemoteConnection } from './remote-connection.js';
import { RequestQueue } from './request-queue.js';
import type { Cluster } from './settings.js';
import { WorkerSession } from './worker-session.js';
import type { WorkerSettings } from './worker-settings.js';
import { unwrapReply } from '../requests.js';

export interface WorkerProcessOptions {
  readonly cluster: Cluster;
  readonly ca: string | undefined;
  readonly settings: WorkerSettings;
  readonly executors: NodeConfig['executors'];
  /** How long running attempts may take after SIGTERM. */
  readonly drainMs: number;
}

/**
 * Runs shell, script and HTTP tasks until SIGTERM or SIGINT. A second signal exits immediately. Rejects with
 * `TaskRejected` or `SchedulerUnavailable` if the worker cannot start.
 */
export async function runWorker({
  cluster,
  ca,
  settings,
  executors: enabled,
  drainMs,
}: WorkerProcessOptions): Promise<void> {
  const log = lineLog(settings.name);
  const failures = new FailureLog(log);
  const transport = new NodeTransport(ca, { idleMs: WORKER_IDLE_MS });
  const queue = new RequestQueue(cluster, transport, nodeClock());
  const stopped = new Promise<void>((end) => endOnSignals(log, { end, endAtOnce: () => process.exit(130) }));
  new OrphanCollector(log).start();
  // The folder holds only the files of running scripts.
  const dataDirectory = mkdtempSync(join(tmpdir(), 'orrery-worker-'));
  process.once('exit', () => rmSync(dataDirectory, { recursive: true, force: true }));
  const config = { executors: enabled, dataDirectory };
  const executors = externalExecutors(config, { lamport: () => 0 }, instanceFinderOf(new RemoteConnection(queue)));
  const types = [...executors.keys()].flatMap((kind) =>
    kind === 'script' ? Object.keys(enabled.interpreters ?? {}).map(scriptType) : kind,
  );
  const session = new WorkerSession({ cluster, transport, settings, executors, types: () => types, log, failures });
  try {
    // Runs until a signal, which may also come while the session is still being opened.
    await Promise.race([session.opened().then(() => stopped), stopped]);
  } finally {
    await session.close(drainMs);
    queue.close();
    transport.close();
    failures.close();
  }
  log('info', 'stopped');
}

function instanceFinderOf(connection: RemoteConnection): InstanceFinder {
  return async (service) => {
    const response = unwrapReply(await connection.ask({ type: 'instances', service }));
    return response.type === 'instances' ? response.instances : undefined;
  };
}
