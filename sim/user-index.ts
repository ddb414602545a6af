/**
 * The deterministic simulator. `scenario` defines a cluster, its workload and the properties to check. Its nodes run
 * actors, or ordinary Node.js programs with `nodeProcess`. `runInline` and `runInlineAsync` run one seed of a scenario.
 *
 * @module orrery/sim
 */
// oxlint-disable-next-line orrery/no-restricted-syntax -- index.ts lists public names only.
export * from './index.js';
export {
  mysql,
  postgres,
  redis,
  type MysqlOptions,
  type PostgresOptions,
  type RedisOptions,
} from './database/databases.js';
export type { InitCommand } from './database/init-steps.js';
export type { DatabaseQuery } from './properties/property.js';
export type { DatabaseRecording } from './run.js';
export { nodeProcess, type NodeProcessOptions } from './process/node-process.js';
export type { ProcessMessage } from './process/messages.js';
export { fromEventLoop, runInlineAsync } from './process/microtasks.js';
