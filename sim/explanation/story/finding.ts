// A finding of a test with `operations` is an ordinary run, but Orrery's own code drives it and makes it fail.
import type { Violation } from '../../properties/property.js';

/** The property that fails when a saved trial repeats its wrong outcome. */
export const FINDING_PROPERTY = 'matches-a-serial-order';

/** The observations of a trial that are about the application: its responses and its outside calls. */
export const OUTCOME_OBSERVATIONS: ReadonlySet<string> = new Set(['operation-ended', 'sink-request']);

/** If so, the violation's step ran none of the user's code, and the run is one trial, which needs no minimising. */
export function isFinding({ property }: Pick<Violation, 'property'>): boolean {
  return property === FINDING_PROPERTY;
}
