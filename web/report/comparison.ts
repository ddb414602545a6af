export type SituationName =
  | 'leader-dies'
  | 'leader-cut-off'
  | 'leader-pauses'
  | 'worker-dies'
  | 'majority-lost'
  | 'store-dies'
  | 'random';

export type CoordinatorName = 'raft' | 'lease' | 'etcd' | 'gossip';

/** In a sample, all times are in milliseconds since the start of the run's first fault. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface ExperimentFault {
  readonly kind: 'crash' | 'pause' | 'partition' | 'drop' | 'slow-link' | 'slow-disk';
  readonly node: string;
  readonly atMs: number;
  /** Absent if the node never recovers. */
  readonly forMs?: number;
}

/** When the runs of one probe started, and the longest period in which they were overdue. */
export interface ProbeLane {
  readonly startsMs: readonly number[];
  readonly outage?: Span;
}

export interface Counts {
  readonly tasksAccepted: number;
  /** Submissions that the cluster rejected, such as workflows on gossip. */
  readonly tasksRefused: number;
  readonly tasksLost: number;
  /** The number of task runs in which two attempts were recorded as successful. */
  readonly executedTwice: number;
  /** The number of task runs that had their side effect applied twice by the mock external service. */
  readonly effectsTwice: number;
  /** The number of side effects that the mock external service rejected as stale or duplicate. */
  readonly effectsRefused: number;
  /** The time during which two running members considered themselves the leader. */
  readonly splitBrainMs: number;
}

/** One run of one situation on one coordinator. The tables and the pictures are both made from samples. */
export interface Sample extends Counts {
  readonly seed: number;
  /** The time without service: the longest outage of either probe, or 0. */
  readonly outageMs: number;
  /** The longest outage of the submitted probe, or 0. */
  readonly standstillMs: number;
  /** When a leader was next elected. Absent if none was. */
  readonly takeOverMs?: number;
  readonly faults: readonly ExperimentFault[];
  readonly timeline: {
    readonly endMs: number;
    readonly leaders: readonly (Span & { readonly node: string })[];
    readonly submitted: ProbeLane;
    readonly scheduled: ProbeLane;
  };
}

export interface CoordinatorSamples {
  readonly coordinator: CoordinatorName;
  /** One for each seed. Empty if the situation does not apply to the coordinator. */
  readonly samples: readonly Sample[];
}

export interface SituationResult {
  readonly situation: SituationName;
  readonly coordinators: readonly CoordinatorSamples[];
}

/** A coordinator's totals over all situations and seeds. */
export interface CoordinatorFigures extends Counts {
  readonly coordinator: CoordinatorName;
  readonly scenario: string;
  readonly consistency: string;
  readonly effectOnce: string;
  readonly seeds: number;
  readonly failedSeeds: readonly number[];
  readonly simulatedMs: number;
  readonly wallMs: number;
}

/** The run in which a coordinator had its longest outage. Its times count from the start of the simulation. */
export interface WorstSeed {
  readonly coordinator: CoordinatorName;
  readonly situation: SituationName;
  readonly seed: number;
  readonly why: string;
  /** When the first fault started. */
  readonly atMs: number;
  readonly endMs: number;
  readonly nodes: readonly string[];
  readonly replayCommand: string;
}

export interface PlacementCheck {
  readonly scenario: string;
  readonly seed: number;
  readonly inline: string;
  readonly threads: string;
  /** The length of the whole run. */
  readonly simulatedMs: number;
  /** The simulated time at which both runs were stopped. Absent if they ran to their end. */
  readonly cutAtMs?: number;
}

export interface Comparison {
  readonly tasksFile: string;
  readonly firstSeed: number;
  readonly lastSeed: number;
  readonly situations: readonly SituationResult[];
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

/** The middle value, or the mean of the middle two. Returns undefined if `values` is empty. */
export function median(values: readonly number[]): number | undefined {
  const sorted = values.toSorted((a, b) => a - b);
  const [lower, upper] = [sorted[(sorted.length - 1) >> 1], sorted[sorted.length >> 1]];
  return lower === undefined || upper === undefined ? undefined : (lower + upper) / 2;
}

export function total(samples: readonly Counts[], field: keyof Counts): number {
  return samples.reduce((sum, sample) => sum + sample[field], 0);
}
