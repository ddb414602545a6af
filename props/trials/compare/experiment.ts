import { factOf, schedulerFigures } from '../../scheduler/index.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { randomStream } from '../../../runtime/random.js';
import type { Gauge, Setup } from '../../../sim/index.js';
import { memberNames } from '../cluster/checked-cluster.js';
import { trialTask } from '../cluster/tasks.js';
import type { ComparedCoordinator } from '../cluster/coordinators.js';

/**
 * This experiment runs both in the simulator and on real processes. Tasks arrive at a steady rate. A partition then
 * cuts the leader off from all other nodes. The leader can still reach the clients and the mock external service.
 * Finally the network heals, and the load continues briefly.
 */
export const EXPERIMENT = Object.freeze({
  members: memberNames(3),
  task: trialTask('work', 500),
  perSecond: 5,
  partitionMs: 12_000,
  afterwardsMs: 2000,
});

/**
 * How long the load runs before the partition. It varies by seed, so that the partition hits heartbeats and leases at
 * different phases.
 */
export function leadInMs(seed: number): number {
  return randomStream(`partition/${seed}`).between(2000, 3000);
}

/**
 * Measured values, keyed by measurement name. Each experiment contributes one value per measurement, or none if the
 * measured event never happened.
 */
export type Figures = Readonly<Record<string, readonly number[]>>;

/**
 * Measures how a cluster reacts when its leader is partitioned. The leader is the node that runs the dispatcher. Gossip
 * has no dispatcher, so there it is the node that runs the planner. Two measurements are added to those of
 * `schedulerFigures`:
 * - `takeOverMs`: the time from the start of the partition until another member becomes the leader.
 * - `standstillMs`: the longest period during the partition in which no other member completed a task.
 */
export class PartitionGauge {
  /**
   * The partitioned node, and when the partition started. The time is virtual in the simulator and comes from `nowMs`
   * on real processes, like the timestamps of observations.
   */
  cut: { readonly node: string; readonly atMs: number } | undefined;
  readonly #role: 'planner' | 'dispatcher';
  readonly #leaders = new Set<string>();
  readonly #successesMs: number[] = [];
  readonly #takeOversMs: number[] = [];

  constructor(coordinator: ComparedCoordinator) {
    this.#role = coordinator === 'gossip' ? 'planner' : 'dispatcher';
  }

  get leader(): string | undefined {
    return [...this.#leaders].at(-1);
  }

  /** Creates the `Gauge` that takes the measurements. Use it for only one run. */
  readonly gauge = (setup: Setup): Gauge => {
    const scheduler = schedulerFigures(setup);
    return {
      observe: (record) => {
        scheduler.observe(record);
        this.#observe(record);
      },
      end: (end) => {
        const endsMs = [...this.#successesMs, EXPERIMENT.partitionMs].sort((a, b) => a - b);
        const gapsMs = endsMs.map((atMs, index) => atMs - (endsMs[index - 1] ?? 0));
        return {
          ...scheduler.end(end),
          takeOverMs: this.#takeOversMs.slice(0, 1),
          standstillMs: [Math.max(...gapsMs)],
        };
      },
    };
  };

  #observe(record: ObservedRecord): void {
    const isElected = factOf(record, `${this.#role}-active`) !== undefined;
    if (isElected) this.#leaders.add(record.node);
    if (factOf(record, `${this.#role}-inactive`) !== undefined) this.#leaders.delete(record.node);
    if (this.cut === undefined || record.node === this.cut.node) return;
    const sinceMs = Math.round(record.atUs / 1000 - this.cut.atMs);
    if (sinceMs < 0) return;
    if (isElected) this.#takeOversMs.push(sinceMs);
    const isSuccess = factOf(record, 'attempt-reported')?.outcome === 'succeeded';
    if (isSuccess && sinceMs < EXPERIMENT.partitionMs) this.#successesMs.push(sinceMs);
  }
}
