import type { Candidate, SeedStrategyName } from '../exploration/strategy.js';
import type { FaultPlan } from '../faults/plan.js';
import type { Placement, RunSettings } from '../run.js';
import type { RunSpec, ScenarioReference } from '../scenario.js';
import type { SeedOutcome } from './outcomes/seed-outcome.js';

/** A batch of seeds for one worker, as plain data. */
export interface Job {
  readonly scenario: ScenarioReference;
  readonly seeds: readonly number[];
  /** Replaces the fault plan that each seed would generate. */
  readonly plan?: FaultPlan;
  /** The search strategy that generates a run from each seed. */
  readonly explore: SeedStrategyName;
  /** Explicit runs, one per entry of `seeds`. They replace the runs that `explore` would generate. */
  readonly candidates?: readonly Candidate[];
  /** Group failures by cause, which takes extra runs. */
  readonly isByCause?: boolean;
  readonly placement: Placement;
  readonly isGuarded: boolean;
  /** The seeds to run twice as a determinism check. Both runs must have the same fingerprint. */
  readonly verified: readonly number[];
  /** The seeds to rerun in a fresh thread, to detect state that leaks between runs. */
  readonly alone: readonly number[];
  /** Skip the remaining seeds after a failure. */
  readonly stopsAtFailure: boolean;
  readonly limits: RunLimits;
  /** See `RunHooks.searchMemory`. */
  readonly searchMemory?: SharedArrayBuffer;
}

/** One run whose whole result is wanted, for example with its trace. */
export interface RerunJob extends Pick<Job, 'scenario' | 'placement' | 'isGuarded' | 'limits'> {
  readonly spec: RunSpec;
  readonly settings: RunSettings;
}

/** Resource limits. A run that exceeds one fails. */
export interface RunLimits {
  /** The wall-clock limit for one run. */
  readonly timeoutMs: number;
  /** The step limit for one run. Default 20 million. */
  readonly maxSteps?: number;
  /** The heap limit of the run's thread. Default: Node's own limit. */
  readonly memoryMb?: number;
}

/** `fault` is set if a run could not start because the scenario, its setup or the plan is invalid. */
export interface JobResult {
  readonly outcomes: readonly SeedOutcome[];
  readonly fault?: string;
}
