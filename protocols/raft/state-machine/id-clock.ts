import { termAt } from '../log/log.js';
import { onPropose } from '../proposals.js';
import type { RaftTurn } from '../state.js';
import { CLOCK_TICK } from './applying.js';
import type { MemberState } from './chores.js';
import { replicaOfMember } from './upgrade.js';

/*
 * Callers' request ids expire by the group's own clock, because a wrong wall clock would make a command run twice. Each
 * leader continues from the last time in the log, at the speed of its monotonic clock. So the group's clock never runs
 * ahead of real time. It stands still without a leader, and a new leader loses the time since the last entry that had it.
 */

const TICKS_PER_PERIOD = 1000;
const TICK_MIN_MS = 1000;

/** Returns the group's clock. Only a leader that has applied the entries of earlier terms may call this. */
export function readIdClock({ context, state }: RaftTurn): number {
  const member = state as MemberState;
  const nowMs = Math.floor(context.nowMs());
  if (member.idClock?.term !== state.term)
    member.idClock = { term: state.term, offsetMs: replicaOfMember(state).callerIds.clockMs - nowMs };
  return nowMs + member.idClock.offsetMs;
}

/** Leader: writes the clock to the log if no command has done so recently, until all ids are forgotten. */
export function tickIfDue(turn: RaftTurn, keepMs: number): void {
  const { state } = turn;
  const { bytes, clockMs } = replicaOfMember(state).callerIds;
  if (bytes === 0 || state.role !== 'leader' || termAt(state.log, state.applied) !== state.term) return;
  const atMs = readIdClock(turn);
  if (atMs - clockMs < Math.max(TICK_MIN_MS, keepMs / TICKS_PER_PERIOD)) return;
  onPropose(turn, { type: 'propose', requestId: `clock-${state.term}-${atMs}`, command: { name: CLOCK_TICK, atMs } });
}
