export type { ClockState } from './clock.js';
export { CLOCK_ACTOR } from './cluster-time-user.js';
