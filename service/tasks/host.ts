import type { RunningNode } from '../../runtime/node/index.js';
import type { VirtualTime } from '../../runtime/node/real-time.js';
import { SchedulerClient } from '../client/scheduler-client.js';
import type { NodeConfig } from '../config/config.js';
import { startConfiguredNode, type ConfiguredNode, type ConfiguredNodeOptions } from '../node/configured-node.js';
import { nextSubmissionId, type SubmittingClient } from './requests.js';

/** The machine that a `Scheduler` runs on. `orrery/testing` replaces the real machine with one in memory. */
export interface SchedulerHost {
  startNode(config: NodeConfig, options: ConfiguredNodeOptions): Promise<ConfiguredNode>;
  /** Creates the client through which the scheduler sends all its requests. */
  connect(node: RunningNode): SubmittingClient;
  /** The node's name in the default log. Default: the name in the configuration. */
  readonly node?: string;
  /** The clock and timers of the scheduler and its node. Default: real time. */
  readonly time?: VirtualTime;
  /** The longest pause between two reads of a run that `result()` waits for. Default 2,000 ms. */
  readonly maxPollMs?: number;
  /** Called by `run.result()`, which returns the promise that this method returns. */
  awaitResult?(runId: string, result: Promise<unknown>): Promise<unknown>;
}

const REAL_MACHINE: SchedulerHost = Object.freeze({
  startNode: startConfiguredNode,
  connect: (node: RunningNode) => Object.assign(new SchedulerClient(node), { nextSubmissionId }),
});

const hosts = new WeakMap<object, SchedulerHost>();

/** Returns a copy of `settings`. A `Scheduler` that is constructed with the copy runs on `host`. */
export function withHost<Settings extends object>(settings: Settings, host: SchedulerHost): Settings {
  const copy = { ...settings };
  hosts.set(copy, host);
  return copy;
}

export function hostOf(settings: object): SchedulerHost {
  return hosts.get(settings) ?? REAL_MACHINE;
}
