import type { RaftState, RaftTurn } from '../state.js';

export const ELECTION_TIMER = 'election';
export const HEARTBEAT_TIMER = 'heartbeat';
export const REQUEST_VOTES_TIMER = 'request-votes';

/**
 * Picks a new random election deadline (§5.2). The timer itself is not reset, which keeps heartbeats cheap. Instead,
 * the timer is re-armed if it fires before the deadline. A lower-priority member adds the width of the timeout range to
 * its deadline. The highest-priority member therefore campaigns first.
 */
export function postponeElection({ context, state }: RaftTurn): void {
  const { min, max } = state.parameters.electionTimeoutMs;
  const drawnMs = context.random('election').between(min, max);
  state.electionDueMs = context.nowMs() + drawnMs + (state.slackMs ?? 0) + (state.hasTopPriority ? 0 : max - min);
}

/** How long a leader waits for a follower's response, or for its disk. */
export function leaderTimeoutMs({ parameters, slackMs = 0 }: RaftState): number {
  return parameters.electionTimeoutMs.max + slackMs;
}

/** Whether the other members may still be blocked by a slow command that this one has finished. */
export function isInGracePeriod({ context, state }: RaftTurn): boolean {
  return state.graceUntilMs !== undefined && context.nowMs() < state.graceUntilMs;
}

/**
 * The minimum timer delay. Timers have microsecond resolution, so a smaller delay would make the timer fire in a busy
 * loop.
 */
const LEAST_DELAY_MS = 0.001;

export function armElectionTimer({ context, state }: RaftTurn): void {
  const delayMs = Math.max(LEAST_DELAY_MS, state.electionDueMs - context.nowMs());
  context.setTimer(ELECTION_TIMER, delayMs, { type: 'election-due' });
}
