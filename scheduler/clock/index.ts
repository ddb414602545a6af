export type { ClockState } from './clock.js';
export { CLOCK_ACTOR, STARTING_LAG_MAX_MS } from './cluster-time-user.js';
