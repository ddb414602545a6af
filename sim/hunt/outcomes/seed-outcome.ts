import type { FaultPlan } from '../../faults/plan.js';
import type { ArrivalPlan, SentMessage } from '../../network/arrival-plan.js';
import type { Violation } from '../../properties/property.js';
import type { DatabaseRecording, DeadLetterCount, RunResult } from '../../run.js';
import type { Setup } from '../../setup.js';
import type { RunDigest } from '../../trace/run-digest.js';

/**
 * The outcome of a seed. `passed`: all properties held. `failed`: a property was violated. `nondeterministic`: the run
 * depends on more than its seed. `died`: its thread crashed or timed out.
 */
export type Verdict = 'passed' | 'failed' | 'nondeterministic' | 'died';

/** One seed of a hunt, as it appears in the `--json` output. */
export interface RunSummary {
  /** The run's number in the hunt. The number is also the run's seed, unless `basedOn` is set. */
  readonly seed: number;
  /** The run's seed, if a strategy derived this run from another one. */
  readonly basedOn?: number;
  readonly fingerprint: string;
  readonly steps: number;
  readonly simulatedMs: number;
  readonly wallMs: number;
  readonly verdict: Verdict;
  readonly violations: readonly Violation[];
  readonly reached: Readonly<Record<string, number>>;
  /** How often each kind of fault was injected. Absent if the run did not end. */
  readonly faults?: Readonly<Record<string, number>>;
  /** For a scenario with processes: how many of the faults hit work in progress. */
  readonly faultHits?: number;
  /** The pattern of each fault that was aimed at a replicated service, such as `long-pause`. */
  readonly patterns?: readonly string[];
  /**
   * Set if the liveness checks were skipped because too few nodes recovered to make progress. The string gives the
   * reason.
   */
  readonly progressNotOwed?: string;
  /** For a seed that did not pass: a name shared by all seeds that fail in the same way. */
  readonly failureGroup?: string;
  /**
   * Set if the determinism check, which compares the run with a rerun in a fresh thread, could not be done. The string
   * gives the reason.
   */
  readonly notVerified?: string;
  /** Why the run was nondeterministic. */
  readonly nondeterminism?: string;
  /** Undeliverable messages that suggest a bug. Absent if there were none. */
  readonly deadLetters?: readonly DeadLetterCount[];
  /** The measurements that the scenario's `gauge` took, by name. */
  readonly figures?: Readonly<Record<string, readonly number[]>>;
  /** The monitors' `exemptionCounts`, by `property: exemption`. */
  readonly exemptions?: NonNullable<RunResult['exemptions']>;
}

/** The data needed to write the artifact of a seed that did not pass. */
export interface FailureDetails {
  readonly setup: Setup;
  readonly plan: FaultPlan;
  /** The plan that controlled when messages arrived, if the run had one. */
  readonly arrivals?: ArrivalPlan;
  readonly faults: Readonly<Record<string, number>>;
  /** Absent if the run was too long to trace. */
  readonly digest?: RunDigest;
  readonly recordings?: Readonly<Record<string, DatabaseRecording>>;
}

export interface SeedOutcome {
  readonly run: RunSummary;
  readonly details?: FailureDetails;
  /** The abstract states that the run reached, in ascending order. They are only kept in the hunt's state file. */
  readonly states?: readonly number[];
  /**
   * This run's `RunResult.usage` entries. The hunt uses them to warn about misspelt names. An entry is left out if an
   * earlier seed of the same job already reported it.
   */
  readonly usage?: readonly string[];
  /** The messages that the run sent, if the search strategy requested them. They are not saved. */
  readonly sends?: readonly SentMessage[];
}

/** Relabels an outcome with its run number in the hunt. */
export function numbered(outcome: SeedOutcome, number: number): SeedOutcome {
  const { seed } = outcome.run;
  return seed === number ? outcome : { ...outcome, run: { ...outcome.run, seed: number, basedOn: seed } };
}

/** The parts of an outcome that are needed to resume a hunt. */
export function resumable({ run, details, states, usage }: SeedOutcome): SeedOutcome {
  return {
    run,
    ...(details === undefined ? {} : { details }),
    ...(states === undefined ? {} : { states }),
    ...(usage === undefined ? {} : { usage }),
  };
}

/** The parts of an outcome that are kept after aggregation. */
export function lasting({ run, details }: SeedOutcome): SeedOutcome {
  return details === undefined ? { run } : { run, details };
}
