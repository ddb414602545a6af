import type { Artifact } from '../artifact/artifact.js';
import { isFinding } from '../explanation/story/finding.js';
import { isSameFailure } from '../properties/broken-property.js';
import type { Violation } from '../properties/property.js';
import { describePlace } from '../properties/violation-place.js';
import type { RunResult } from '../run.js';
import { findDivergence, type Divergence } from '../trace/run-digest.js';

/**
 * How a replay compares with a recorded failure.
 * - `reproduces`: the same step and fingerprint.
 * - `reproduces-elsewhere`: the same property fails, but at another step or after different events.
 * - `no-longer-fails`: the faults were injected and the property held.
 * - `diverged`: inconclusive, because another property failed first or some faults were not injected. A finding of `operations`
 *   that does not reproduce is inconclusive too. Its property recognises only one wrong outcome, so a new column or a new
 *   version of Orrery satisfies it as well as a fix does.
 */
export interface ReplayVerdict {
  readonly kind: 'reproduces' | 'reproduces-elsewhere' | 'no-longer-fails' | 'diverged';
  /** The recorded violation. */
  readonly then: Violation;
  /**
   * The violation in the replay, if any. If the replay has several, the one that matches the recorded violation is
   * preferred.
   */
  readonly now: Violation | undefined;
  /** The fault kinds that were injected less often than in the recorded run. */
  readonly missedFaults: readonly string[];
  /** Where the replay first differed, if the artifact has enough detail to find that. */
  readonly divergence: Divergence | undefined;
}

/**
 * Compares a replay with the recorded violation.
 * @param result The result of replaying the whole artifact, with its trace.
 */
export function verdictOf(artifact: Artifact, then: Violation, result: RunResult): ReplayVerdict {
  const same = result.violations.find((violation) => isSameFailure(violation, then));
  const now = same ?? result.violations[0];
  const missedFaults = Object.keys(artifact.faults).filter(
    (kind) => (artifact.faults[kind] ?? 0) > (result.faults[kind] ?? 0),
  );
  const isSame = same?.step === then.step && artifact.fingerprint === result.fingerprint;
  if (isSame) return { kind: 'reproduces', then, now, missedFaults: [], divergence: undefined };
  const { digest } = artifact;
  const divergence = digest === undefined ? undefined : findDivergence(digest, result.trace ?? []);
  const hasHeld = now === undefined && missedFaults.length === 0 && !isFinding(then);
  const kind = same !== undefined ? 'reproduces-elsewhere' : hasHeld ? 'no-longer-fails' : 'diverged';
  return { kind, then, now, missedFaults, divergence };
}

/** Formats a verdict as a sentence. */
export function describeVerdict({ kind, then, now, missedFaults, divergence }: ReplayVerdict): string {
  switch (kind) {
    case 'reproduces':
      return 'reproduces, as recorded: the same step, violation and fingerprint';
    case 'reproduces-elsewhere':
      if (now?.foundAtEnd === 'last-step') return 'reproduces at the end of the run, which took a different course';
      return now?.step === then.step
        ? `reproduces at the same step ${then.step}, but after different events`
        : `reproduces at another step: ${then.property} at ${String(now?.step)} (recorded at ${then.step})`;
    case 'no-longer-fails':
      return `no longer fails: the recorded failure (${then.property}) did not occur`;
    case 'diverged':
      return `diverged${divergence === undefined ? '' : ` at ${describeSteps(divergence)}`}: ${whyInconclusive(then, now, missedFaults)}`;
  }
}

function whyInconclusive(then: Violation, now: Violation | undefined, missedFaults: readonly string[]): string {
  if (now !== undefined) return `${describeFailure(now)} first, ${describePlace(now)}`;
  return isFinding(then)
    ? 'the result is inconclusive, because an artifact recognises only its own wrong outcome. Run the test again to check for the race'
    : `fewer faults were injected than in the recorded run (${missedFaults.join(', ')}), so the result is inconclusive`;
}

function describeFailure({ property, propertyError }: Violation): string {
  return propertyError === undefined ? `${property} failed` : `${property} itself ${propertyError}`;
}

/** Returns `step n1:17`, or a range if the artifact does not record every step. */
export function describeSteps({ step, untilStep }: Divergence): string {
  return step === untilStep ? `step ${step}` : `one of the steps ${step} to ${untilStep}`;
}
