import { resolve } from 'node:path';
import { configSchema, type NodeConfig } from '../../../service/config/config.js';
import { withAbsoluteExecutors } from '../../../service/config/executors-config.js';
import { SchedulerUnavailable, TaskRejected } from '../../../tasks/errors.js';
import { runWorker, type WorkerProcessOptions } from '../../../tasks/remote/worker-process.js';
import { workerSettingsOf } from '../../../tasks/remote/worker-settings.js';
import { printError } from '../../../terminal/terminal-text.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { remoteNode } from '../../client/remote-node.js';
import type { WorkerFlags } from './flags.js';

/** The flag that sets each field of `executors`. */
const FLAGS: Readonly<Record<string, string>> = { http: '--allow-http', interpreters: '--interpreter' };

/** Resolves with the exit code. Throws `UsageError`. */
export async function runWorkerCommand(flags: WorkerFlags): Promise<number> {
  try {
    await runWorker(optionsOf(flags));
    return 0;
  } catch (error) {
    if (error instanceof TaskRejected) throw new UsageError(error.message);
    if (!(error instanceof SchedulerUnavailable)) throw error;
    printError(`error: ${error.message}`);
    return 1;
  }
}

function optionsOf(flags: WorkerFlags): WorkerProcessOptions {
  const { url, lease: leaseMs, name, slots, label: labels, queue: queues, drainSeconds } = flags;
  const executors = executorsOf(flags);
  try {
    const settings = workerSettingsOf({ name, slots, labels, queues, leaseMs });
    return { ...remoteNode(url, flags), settings, executors, drainMs: 1000 * drainSeconds };
  } catch (error) {
    throw error instanceof TypeError ? new UsageError(error.message) : error;
  }
}

function executorsOf(flags: WorkerFlags): NodeConfig['executors'] {
  const { shell: enabled = false, interpreter = [], allowHttp: allow = [], directory = '.', inherit = [] } = flags;
  if (!enabled && interpreter.length + allow.length === 0)
    throw new UsageError('the worker could not run any task; pass --shell, --interpreter or --allow-http');
  const { data, error } = configSchema.shape.executors.safeParse({
    shell: { enabled, directory: resolve(directory) },
    http: { allow },
    ...(interpreter.length > 0 && { interpreters: Object.fromEntries(interpreter.map(interpreterOf)) }),
  });
  if (data === undefined) {
    const { path, message } = error.issues[0]!;
    throw new UsageError(`${FLAGS[String(path[0])]}: ${message}`);
  }
  const shell = { ...data.shell, inherit: [...data.shell.inherit, ...inherit] };
  return { ...data, ...withAbsoluteExecutors(data, (path) => resolve(path)), shell };
}

function interpreterOf(text: string): readonly [name: string, program: string] {
  const [, name, program] = /^([\w.-]+)=(.+)$/.exec(text) ?? [];
  if (name !== undefined && program !== undefined) return [name, program];
  throw new UsageError(`--interpreter: "${text}" is not NAME=PROGRAM; write it like python=python3`);
}
