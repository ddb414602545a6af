import type { Operation } from '../../../protocols/coordinator/index.js';
import { readStore, transact, type Outcome } from '../../../protocols/recipes/client/client.js';
import { hasRoom } from '../../capacity/gate.js';
import type { JournalCallOf } from '../../model/durable/protocol.js';
import { jsonLength } from '../../model/values/value-types.js';
import { requestRoom } from '../../retention/requests.js';
import { CANCEL_MESSAGE } from '../../store/inbox.js';
import { childrenPrefix, inboxKey, KEYS, openKey } from '../../store/keys.js';
import { foundIn, isAbsent, isUnchanged, put } from '../../store/operations.js';
import { machine } from './reports.js';
import { mustHandOver, shortageFor } from './room.js';
import { slotsToAnnounce, type AssignedAttempt, type RunnerContext, type RunnerState, type Stall } from './state.js';

/*
 * A worker of release 0.4.0 or earlier cannot be told to suspend a run. But it starts the next step only when its append
 * is acknowledged, so its member delays that reply. Ending the attempt instead would lose the results of concurrent
 * steps. Stalled attempts keep their slots, and one of them in the cluster may continue until its run has ended.
 */

const POLL_MS = 250;
/** Without progress for this long, an attempt gives up its slot, because the run that would make room may need it. */
const BLOCKING_TIMEOUT_MS = 30_000;
/** The same, if the worker has other slots. The attempt may still block a limit. */
const TIMEOUT_MS = 600_000;

type StalledCall = Pick<Stall, 'call' | 'isStored'>;

function mustStall({ store, isDraining }: RunnerState, attempt: AssignedAttempt, stalled: StalledCall): boolean {
  const shortage = stalled.call.canYield === true ? undefined : shortageFor(store, attempt);
  if (shortage === undefined) return false;
  if (stalled.isStored) return shortage.mustYield && !hasRoom(store, 'intake') && !isDraining;
  // Other records in the append may be the results of steps.
  const { children = [], records } = stalled.call;
  return records.length === children.length && children.some((child) => jsonLength(child) > shortage.childLength);
}

/** Returns true if an append ends the attempt, or must wait: before it creates children, or after it is stored. */
export function stalls(
  context: RunnerContext,
  state: RunnerState,
  attempt: AssignedAttempt,
  call: JournalCallOf<'append'>,
  isStored: boolean,
): boolean {
  if (attempt.stall !== undefined && call.callId <= attempt.stall.call.callId) return true;
  attempt.stall = undefined;
  if (!isStored && mustHandOver(state.store, attempt, call)) {
    handOver(context, state, attempt);
    return true;
  }
  if (!mustStall(state, attempt, { call, isStored })) return false;
  attempt.stall = { call, isStored, sinceMs: context.nowMs(), holder: '' };
  pollStall(context, state, attempt);
  return true;
}

export function pollStall(context: RunnerContext, { store }: RunnerState, { stall }: AssignedAttempt): void {
  if (stall === undefined) return;
  const { call, holder } = stall;
  const reads: Operation[] = [
    { kind: 'get', key: KEYS.stalledHolder },
    { kind: 'get', key: openKey(holder), keysOnly: true },
    { kind: 'get', key: inboxKey(call.executionId, CANCEL_MESSAGE), keysOnly: true },
    { kind: 'range', prefix: childrenPrefix(call.executionId), limit: 1, keysOnly: true },
  ];
  readStore(context, store, reads, { kind: 'journal', step: 'stall', call });
}

/** Returns true if the stalled call may continue. */
export function stallPolled(
  context: RunnerContext,
  state: RunnerState,
  attempt: AssignedAttempt,
  stall: Stall,
  outcome: Outcome,
): boolean {
  const { call, isStored } = stall;
  const { executionId, fencingToken: token } = call;
  // A try to take the reserve has fewer results, and the next poll shows its outcome.
  const [held, open, cancel, children] = outcome.kind === 'failed' ? [] : outcome.results;
  if (children?.kind === 'range') {
    const entry = foundIn(held!);
    const holder = (entry?.value ?? '') as string;
    const isEntitled = isStored ? holder === executionId : children.found.length === 0;
    if (isEntitled || foundIn(cancel!) !== undefined || !mustStall(state, attempt, stall)) return true;
    if (holder !== stall.holder) Object.assign(stall, { holder, sinceMs: context.nowMs() });
    else if (isStored && foundIn(open!) === undefined) {
      const compare = [isUnchanged(KEYS.stalledHolder, entry?.modRevision ?? 0), isAbsent(openKey(holder))];
      const then = [put(KEYS.stalledHolder, executionId), { kind: 'txn', ...requestRoom() } as const];
      transact(context, state.store, { compare, then, else: [] }, { kind: 'journal', step: 'stall', call });
      return false;
    }
  }
  if (isOverdue(state, stall, context.nowMs())) handOver(context, state, attempt);
  else context.setTimer(`stall/${executionId}`, POLL_MS, { type: 'poll-stall', executionId, token });
  return false;
}

function handOver(context: RunnerContext, state: RunnerState, attempt: AssignedAttempt): void {
  context.cancelWork(attempt.workId);
  const error = 'the store has no room';
  machine.fail(context, state, attempt, { ok: false, error, mayHaveHappened: true, outcome: 'handed-over' });
}

function isOverdue(state: RunnerState, { sinceMs, isStored }: Stall, nowMs: number): boolean {
  if (nowMs - sinceMs < BLOCKING_TIMEOUT_MS) return false;
  // A run cannot read its children's results while it waits to create another child.
  if (!isStored || nowMs - sinceMs >= TIMEOUT_MS) return true;
  const stalled = [...state.attempts.values()].filter(({ phase, stall }) => phase === 'running' && stall !== undefined);
  return stalled.length >= slotsToAnnounce(state);
}
