import { schedulerActors } from '../../scheduler/program.js';
import type { NodeConfig } from '../config/config.js';
import { DEFAULT_MAX_SESSIONS } from '../config/defaults.js';
import { storeLimitsOf } from '../config/history-limits.js';
import { hasRunner, workerActorOf } from '../config/topology.js';
import type { Log } from '../log/log.js';
import type { NodePart } from '../lifecycle/node-part.js';
import { exportTraces } from '../tracing/exporting.js';
import { loadExternalExecutors, routerOf } from '../executors/configured-executors.js';
import type { WorkRouter } from '../executors/work-router.js';
import { loadFunctions, pausingDurableRuns, type TaskFunction } from '../executors/function/function-executor.js';
import { logObservation } from '../log/observation-log.js';
import { FailureLog } from '../log/failure-log.js';
import { WorkerOffer } from './worker-offer.js';
import type { ThreadsConfig } from '../config/executors-config.js';
import type { ThreadFunctions } from '../executors/threads/thread-functions.js';
import { loadCoordinator } from './coordination-parts.js';
import type { LogBuffer } from '../run-logs/log-buffer.js';
import { RunnerLink } from './runner-link.js';
import { sleepsWhenIdle, SoleNode } from './sole-node.js';
import type { ClusterNodes } from '../../scheduler/upgrade/index.js';

/** What the scheduler needs to know about the rest of the node and the cluster. */
export interface Surroundings {
  readonly hasArchive?: boolean;
  readonly nodes?: ClusterNodes;
}

/** A member's scheduler: its actors, and the executors that run its attempts. */
export async function schedulerPart(
  config: NodeConfig,
  given: ReadonlyMap<string, TaskFunction>,
  log: Log,
  logs?: LogBuffer,
  { hasArchive = false, nodes }: Surroundings = {},
): Promise<NodePart> {
  const { guarantees } = await loadCoordinator(config);
  const external = await loadExternalExecutors(config, log);
  const { functions: loaded, close: closeThreads } = await withConfiguredFunctions(given, config.executors);
  const functions = new Map(loaded);
  const link = new RunnerLink(hasRunner(config), logs);
  // Set up trace export only after loading the user's module of task functions, which may set up tracing itself.
  const flushSpans = await exportTraces(config, log);
  const failures = new FailureLog(log);
  const sole = new SoleNode(config, () => (router?.runningCount ?? 0) > 0);
  let router: WorkRouter | undefined;
  const offer = new WorkerOffer(config, () => ({ kinds: router?.kinds ?? [], functions, given }));
  return {
    actors: schedulerActors(
      guarantees,
      {
        slots: config.scaling?.minSlots ?? config.slots,
        prefetch: config.prefetch ?? 0,
        abortGraceMs: config.abortGraceMs,
        isSole: sole.wasSoleAtStart,
        offer: WorkerOffer.NOTHING,
        sessionsMax: config.http?.maxSessions ?? DEFAULT_MAX_SESSIONS,
        auditsExecutions: config.journal !== undefined,
        ...storeLimitsOf(config),
        hasArchive,
      },
      nodes,
    ),
    work: (host) => (router = routerOf(config, functions, host, failures, link, external.create(host), sole.stalledMs)),
    observed(record) {
      offer.observed(record);
      failures.observed(record);
      logObservation(log, record);
    },
    started(node) {
      sole.started(node);
      link.started(node);
      external.started(node);
      offer.started(node);
    },
    handOver: () => link.handOver(router, workerActorOf(config)),
    functionsAdded() {
      for (const [name, work] of given) functions.set(name, work);
      offer.changed();
    },
    reloadedFields: ['labels', 'queues'],
    reload(changed) {
      offer.changed(changed);
      sole.reload(changed);
    },
    clockJumped: sleepsWhenIdle(config) ? () => sole.checkClock() : undefined,
    noticed: (event) => sole.noticed(event),
    endWork() {
      sole.close();
      offer.close();
      router?.stop();
      closeThreads();
      failures.close();
    },
    stopped: flushSpans,
  };
}

async function withConfiguredFunctions(
  given: ReadonlyMap<string, TaskFunction>,
  { functions: module, threads }: NodeConfig['executors'],
): Promise<ThreadFunctions> {
  if (module === undefined) return withThreads(given, threads);
  const loaded = [...(await loadFunctions(module))].map(
    ([name, work]) => [name, pausingDurableRuns(name, work)] as const,
  );
  return withThreads(new Map([...loaded, ...given]), threads);
}

async function withThreads(
  functions: ThreadFunctions['functions'],
  config: ThreadsConfig | undefined,
): Promise<ThreadFunctions> {
  if (config === undefined) return { functions, close: () => undefined };
  const { withThreadFunctions } = await import('../executors/threads/thread-functions.js');
  return withThreadFunctions(functions, config);
}
