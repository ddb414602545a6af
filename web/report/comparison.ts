import type { TraceRecord } from '../../sim/run.js';

/** The results of simulating many seeds with one coordinator. Times are in simulated milliseconds. */
export interface CoordinatorFigures {
  readonly coordinator: string;
  readonly scenario: string;
  /** The coordinator's guarantees, as shown in the table. */
  readonly consistency: string;
  readonly effectOnce: string;
  readonly seeds: number;
  readonly failedSeeds: readonly number[];
  readonly simulatedMs: number;
  readonly wallMs: number;
  readonly tasksAccepted: number;
  readonly tasksLost: number;
  /** The number of task runs in which two attempts succeeded. */
  readonly executedTwice: number;
  /** The number of task runs that had their side effect applied twice by the mock external service. */
  readonly effectsTwice: number;
  /** The number of side effects that the mock external service rejected as stale or duplicate. */
  readonly effectsRefused: number;
  readonly timesToRecoverMs: readonly number[];
  readonly leaderSwitchesMs: readonly number[];
  readonly splitBrainMs: number;
}

/** A coordinator's worst seed, with its trace. */
export interface WorstSeed {
  readonly coordinator: string;
  readonly seed: number;
  readonly why: string;
  /** The simulated time at the centre of the zoomed-in diagram. */
  readonly atMs: number;
  readonly endMs: number;
  readonly nodes: readonly string[];
  readonly trace: readonly TraceRecord[];
  readonly replayCommand: string;
}

export interface PlacementCheck {
  readonly scenario: string;
  readonly seed: number;
  readonly inline: string;
  readonly threads: string;
  /** The simulated time at which both runs were stopped. Absent if they ran to their end. */
  readonly cutAtMs?: number;
}

export function checkedSeed({ seed, cutAtMs }: PlacementCheck): string {
  return cutAtMs === undefined ? String(seed) : `${seed} (first ${cutAtMs / 1000} s)`;
}

export interface Comparison {
  readonly tasksFile: string;
  readonly firstSeed: number;
  readonly lastSeed: number;
  readonly figures: readonly CoordinatorFigures[];
  readonly worst: readonly WorstSeed[];
  readonly placements: readonly PlacementCheck[];
  readonly nodeVersion: string;
  readonly zoneDataVersion: string;
}

/** Returns undefined if `values` is empty. */
export function percentile(values: readonly number[], percent: number): number | undefined {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.ceil((percent / 100) * sorted.length) - 1)] ?? sorted[0];
}
