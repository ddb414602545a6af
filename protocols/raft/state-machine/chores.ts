import type { Context } from '../../../runtime/actor/context.js';
import type { RaftState } from '../state.js';
import type { Comparison } from './comparison.js';
import { watchesPauses, type Pauses } from './pauses.js';
import { hasOldResults } from './stored-results.js';
import { hasEntriesBeforeUpgrade, needsRepair, replicaOfMember, type Upgrade } from './upgrade.js';

/* One timer drives what a member does in the background. It runs only while the member has such a chore. */

export interface MemberState extends RaftState {
  readonly upgrade: Upgrade;
  readonly comparison: Comparison;
  readonly pauses: Pauses;
  /** Leader: the clock of request ids minus the monotonic clock, in `term`. See `id-clock.ts`. */
  idClock?: { readonly term: number; readonly offsetMs: number };
}

type TimerContext = Pick<Context<{ readonly type: 'upgrade-due' }>, 'nowMs' | 'setTimer'>;

/** Makes the timer fire after this delay at the latest. */
export function armChores(context: TimerContext, { pauses }: MemberState, delayMs: number): void {
  const dueMs = context.nowMs() + delayMs;
  if (dueMs >= pauses.dueMs) return;
  pauses.dueMs = dueMs;
  context.setTimer('upgrade', delayMs, { type: 'upgrade-due' });
}

/** Call this after every turn, because almost any message can give the member a chore. */
export function scheduleChores(context: TimerContext, state: MemberState): void {
  const { heartbeatMs } = state.parameters;
  if (hasChore(state)) armChores(context, state, heartbeatMs);
  else if (state.role === 'leader' && state.pauses.dueMs === Infinity)
    armChores(context, state, Math.max(heartbeatMs, Math.ceil(state.comparison.nextAtMs - context.nowMs())));
}

function hasChore(state: MemberState): boolean {
  const { hasVersion15, runsAgreed, hashing } = replicaOfMember(state);
  return (
    !hasVersion15 ||
    !runsAgreed ||
    hashing.request !== undefined ||
    hashing.running !== undefined ||
    needsRepair(state, state.upgrade) ||
    hasEntriesBeforeUpgrade(state) ||
    hasOldResults(state) ||
    watchesPauses(state)
  );
}
