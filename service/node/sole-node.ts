import type { NodeEvent, RunningNode } from '../../runtime/node/index.js';
import { setImmediate, virtualTime } from '../../runtime/node/real-time.js';
import { CLOCK_ACTOR } from '../../scheduler/clock/index.js';
import { RUNNER_ACTOR } from '../../scheduler/model/index.js';
import type { NodeConfig } from '../config/config.js';
import { askActor } from '../client/node-queries.js';
import { StallMeter } from '../executors/attempt-timer.js';

/** Whether the node stops its periodic timers for as long as it is the only member of its cluster. */
export function sleepsWhenIdle({ peers, coordinator }: NodeConfig): boolean {
  return coordinator === 'raft' && Object.keys(peers).length === 0;
}

/**
 * Tracks whether this node is the whole cluster. If so, no other node can take over its work. Its attempts are then not
 * charged for time when the process is stalled.
 */
export class SoleNode {
  readonly wasSoleAtStart: boolean;
  #meter: StallMeter | undefined;
  #node: RunningNode | undefined;
  #hasPeers = false;

  /**
   * With etcd or gossip, a node never counts as alone, even without peers. Other nodes may share its etcd, and gossip
   * uses a lease for each run.
   */
  constructor(
    { peers, coordinator }: NodeConfig,
    private readonly hasAttempts: () => boolean,
  ) {
    this.wasSoleAtStart = Object.keys(peers).length === 0 && (coordinator === 'raft' || coordinator === 'lease');
  }

  readonly stalledMs = (): number => this.#meter?.totalMs ?? 0;

  started(node: RunningNode): void {
    this.#node = node;
    if (!this.wasSoleAtStart) return;
    // A virtual clock has no stalls.
    if (virtualTime() === undefined) this.#meter = new StallMeter(this.hasAttempts);
    // The wall clock may have jumped while the node was starting.
    this.checkClock();
  }

  /** Makes the clock actor read the wall clock. A sleeping clock actor does not poll it. */
  checkClock(): void {
    const client = this.#node?.connect(() => undefined);
    client?.ask(CLOCK_ACTOR, { type: 'check-for-sleep' });
    client?.close();
  }

  reload({ peers }: NodeConfig): void {
    if (!this.wasSoleAtStart || Object.keys(peers).length === 0) return;
    this.#hasPeers = true;
    this.close();
    this.#notifyRunner();
  }

  /** A reload may have added peers. A restarted worker actor forgets that, so notify it again. */
  noticed(event: NodeEvent): void {
    if (this.#hasPeers && event.type === 'actor-failed') setImmediate(() => this.#notifyRunner());
  }

  close(): void {
    this.#meter?.stop();
  }

  #notifyRunner(): void {
    if (this.#node !== undefined) void askActor(this.#node, RUNNER_ACTOR, { type: 'peers-added' });
  }
}
