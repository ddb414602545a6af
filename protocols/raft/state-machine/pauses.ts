import type { RaftState, RaftTurn } from '../state.js';
import { replicaOfMember } from './upgrade.js';

/*
 * The garbage collector stops a member for a time that grows with its state, and snapshots and comparisons make it run
 * often. All members hold the same state, so a member's own pauses predict those of the others. It extends its timeouts by that much.
 */

export interface Pauses {
  /** When the member's timer should fire next, or Infinity. */
  dueMs: number;
  /** Until when the longest recent pause counts. */
  untilMs: number;
}

/** A smaller state causes no long pause, so a pause has another cause, which the other members do not share. */
const LARGE_BYTES = 1024 * 1024;
const REMEMBERED_MS = 60_000;
/** The next pause may be longer than the last. */
const SLACK_PER_PAUSE = 2;
/** Limits the extra time that it takes to replace a dead leader. */
const SLACK_MAX_IN_TIMEOUTS = 2;

function isLarge(state: RaftState): boolean {
  const { running, latest } = replicaOfMember(state).hashing;
  return Math.max(running?.bytes ?? 0, latest?.bytes ?? 0, state.snapshot?.head.size ?? 0) >= LARGE_BYTES;
}

/** Whether the timer must keep firing, to measure pauses or to take back the slack of a state that has shrunk. */
export function watchesPauses(state: RaftState): boolean {
  return isLarge(state) || (state.slackMs ?? 0) > 0;
}

/** Call this when the timer fires. Its delay is the length of a pause. */
export function updateSlack({ context, state }: RaftTurn, pauses: Pauses): void {
  if (!isLarge(state)) {
    if (state.slackMs !== undefined) state.slackMs = 0;
    return;
  }
  const nowMs = context.nowMs();
  const slackMaxMs = SLACK_MAX_IN_TIMEOUTS * state.parameters.electionTimeoutMs.max;
  const slackMs = Math.min(SLACK_PER_PAUSE * Math.max(0, nowMs - pauses.dueMs), slackMaxMs);
  if (slackMs < (state.slackMs ?? 0) && nowMs < pauses.untilMs) return;
  state.slackMs = slackMs;
  pauses.untilMs = nowMs + REMEMBERED_MS;
}
