import type { RunningNode } from '../../runtime/node/index.js';
import type { VirtualTime } from '../../runtime/node/real-time.js';
import type { RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerClient } from '../../service/client/scheduler-client.js';
import type { NodeConfig } from '../../service/config/config.js';
import type { ConfiguredNode, ConfiguredNodeOptions } from '../../service/node/configured-node.js';
import type { SubmittingClient } from '../requests.js';

export type NodeClient = SchedulerClient & SubmittingClient;

/** The machine that a `Scheduler` runs on. `orrery/testing` replaces the real machine with one in memory. */
export interface SchedulerHost {
  startNode(config: NodeConfig, options: ConfiguredNodeOptions): Promise<ConfiguredNode>;
  /** Creates the client through which the scheduler sends all its requests. */
  connect(node: RunningNode): NodeClient;
  /** The node's name in the default log. Default: the name in the configuration. */
  readonly node?: string;
  /** The clock and timers of the scheduler and its node. Default: real time. */
  readonly time?: VirtualTime;
  /** Waits for a run to finish, on a node that has no store to watch. Otherwise returns undefined. */
  pollRun?(client: NodeClient, runId: string): Promise<RunRecord | null> | undefined;
  /** Called by `run.result()`, which returns the promise that this method returns. */
  awaitResult?<Result>(runId: string, result: Promise<Result>): Promise<Result>;
}
