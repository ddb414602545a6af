/** By default, a run that takes longer than this counts as hung. */
export const SEED_TIMEOUT_S = 300;
