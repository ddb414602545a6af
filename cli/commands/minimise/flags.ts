export interface MinimiseFlags {
  readonly budgetS: number;
  readonly runs: number;
  readonly property?: string;
  readonly out?: string;
  readonly json?: string;
}

/**
 * The default limits for minimising. A user will wait about a minute. `runs` is set high, so the time limit is normally
 * reached first.
 */
export const MINIMISE_DEFAULTS = Object.freeze({ budgetS: 60, runs: 5000 });
