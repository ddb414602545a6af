import { pathToFileURL } from 'node:url';
import { NodeSetupError } from '../../../runtime/node/index.js';
import { thrownText } from '../../process/user-code.js';
import type { ThreadsConfig } from '../../config/executors-config.js';
import { pausingDurableRuns, type TaskFunction } from '../function/function-executor.js';
import { ThreadPool } from './thread-pool.js';

export interface ThreadFunctions {
  readonly functions: ReadonlyMap<string, TaskFunction>;
  close(): void;
}

/**
 * Returns `others` plus the functions of the configured module. That module is loaded only in worker threads. Rejects
 * with NodeSetupError if the module cannot be loaded, exports no functions, or exports a name that is already in use.
 */
export async function withThreadFunctions(
  others: ReadonlyMap<string, TaskFunction>,
  config: ThreadsConfig,
): Promise<ThreadFunctions> {
  const pool = new ThreadPool(pathToFileURL(config.module).href, config.heapMegabytes);
  const refuse = (reason: string): never => {
    pool.close();
    throw new NodeSetupError(`executors.threads: ${config.module} ${reason}`);
  };
  const names = await pool.names().catch((error: unknown) => refuse(`cannot be loaded: ${thrownText(error)}`));
  if (names.length === 0) refuse('exports no functions; add a named export for each function that tasks should run');
  const functions = new Map(others);
  for (const name of names) {
    if (others.has(name))
      refuse(`exports "${name}", but this node already has a function with that name; rename one of them`);
    functions.set(
      name,
      pausingDurableRuns(name, (input, context) => pool.call(name, [input], context, context)),
    );
  }
  return { functions, close: () => pool.close() };
}
