import type { Calendar } from '../runtime/ports.js';
import { runInline, type Scenario } from '../sim/index.js';

export const FROZEN_SEEDS: readonly number[] = Object.freeze([1, 2, 3, 4, 5]);

/** Fingerprints keyed by scenario name, then by seed. */
export type Fingerprints = Readonly<Record<string, Readonly<Record<string, string>>>>;

/**
 * Runs a few seeds of each scenario and returns the fingerprint of each run. A fingerprint is a hash that changes
 * whenever the run's behaviour changes. Throws after the last run if any run violated a property.
 */
export function frozenFingerprints(
  scenarios: readonly Scenario[],
  calendar: Calendar,
  seeds = FROZEN_SEEDS,
): Fingerprints {
  const failures: string[] = [];
  const fingerprintOf = (scenario: Scenario, seed: number): string => {
    const { fingerprint, violations } = runInline(scenario, { seed }, { calendar });
    for (const { property, message } of violations)
      failures.push(`${scenario.name}, seed ${seed}, violates ${property}: ${message}`);
    return fingerprint;
  };
  const fingerprints = Object.fromEntries(
    scenarios.map((scenario) => [
      scenario.name,
      Object.fromEntries(seeds.map((seed) => [String(seed), fingerprintOf(scenario, seed)])),
    ]),
  );
  if (failures.length > 0) throw new Error(`Failing runs cannot be frozen. Fix these first:\n${failures.join('\n')}`);
  return fingerprints;
}
