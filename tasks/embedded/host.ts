import type { RunningNode } from '../../runtime/node/index.js';
import type { VirtualTime } from '../../runtime/node/real-time.js';
import type { RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerClient } from '../../service/client/scheduler-client.js';
import type { NodeConfig } from '../../service/config/config.js';
import type { ConfiguredNode, ConfiguredNodeOptions } from '../../service/node/configured-node.js';
import type { SubmittingClient } from '../requests.js';

export type NodeClient = SchedulerClient & SubmittingClient;

/**
 * The machine that a `Scheduler` runs its node on. The real machine (`real-machine.ts`) needs only `startNode` and
 * `connect`. The optional members are for the two machines of `orrery/testing`:
 * - the *memory host* of `TestScheduler`, whose clock moves only while a test waits (`testing/clock/memory-host.ts`);
 * - the *simulated host*, which is one process in a simulated cluster (`testing/handlers/simulated-host.ts`).
 */
export interface SchedulerHost {
  startNode(config: NodeConfig, options: ConfiguredNodeOptions): Promise<ConfiguredNode>;
  /** Creates the client through which the scheduler sends all its requests. */
  connect(node: RunningNode): NodeClient;
  /** The node's name in the default log, if the host names its nodes. Default: the name in the configuration. */
  readonly node?: string;
  /** The clock and timers of the scheduler and its node. Default: real time. */
  readonly time?: VirtualTime;
  /**
   * Replaces the way in which `run.result()` learns of a run's end. Normally it watches the node's store, but a simulated
   * process that only submits has no store, and must poll. Resolves with null if the run does not exist.
   * @returns undefined to watch the store after all.
   */
  pollRun?(client: NodeClient, runId: string): Promise<RunRecord | null> | undefined;
  /**
   * Wraps the wait of `run.result()`. The memory host advances its clock until `result` settles, so that a test need not
   * do that itself.
   */
  awaitResult?<Result>(runId: string, result: Promise<Result>): Promise<Result>;
}
