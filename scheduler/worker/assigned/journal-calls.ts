import type { Operation } from '../../../protocols/coordinator/index.js';
import { MERGE, readStore, type Outcome, type Settled } from '../../../protocols/recipes/client/client.js';
import { flushLane, transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { plainSizeBytes } from '../../../protocols/store/index.js';
import { appendTransaction, whyNotAppended } from '../../durable/append.js';
import { JOURNAL_DELETED } from '../../model/durable/durable-run.js';
import type { JournalCall, JournalCallOf, Shortage } from '../../model/durable/protocol.js';
import type { RunRecord } from '../../model/run/records.js';
import { FIRST_CURSOR, journalPageIn, readJournal } from '../../store/journal.js';
import { doneKey, openKey } from '../../store/keys.js';
import { foundIn } from '../../store/operations.js';
import { tokenOf } from '../../store/places.js';
import { runIn } from '../../store/stored-run.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import { attemptTimeMs } from '../attempt/machine.js';
import { holdInboxCalls, inboxProbed, inboxRead } from './inbox-calls.js';
import { attemptOfCall, idOf, refuse, refuseAsLost, sendReplies } from './journal-replies.js';
import {
  fenced,
  type AssignedAttempt,
  type JournalContinuation,
  type RunnerContext,
  type RunnerState,
} from './state.js';
import { countRecords, gatedAppend, heldBytesOf, shortageFor } from './room.js';

const LANE = 'journal';

/**
 * Serves the calls of durable attempts. The worker keeps no copy of a journal, so another member can take over a
 * remote worker's session, and the worker only has to repeat its calls.
 */
export function takeCalls(context: RunnerContext, state: RunnerState, calls: readonly JournalCall[]): void {
  const inboxCalls: JournalCallOf<'inbox'>[] = [];
  for (const call of calls) {
    const attempt = attemptOfCall(state, call);
    if (attempt === undefined) refuseAsLost(state, call);
    else if (attempt.execution.task.durable !== true) refuse(state, call, 'the run is not durable');
    else if (call.kind === 'append') append(context, state, attempt, call);
    else if (call.kind === 'read') read(context, state, attempt, call);
    else inboxCalls.push(call);
  }
  // The executor has already collected the calls of one tick.
  flushLane(context, state.store, LANE);
  if (inboxCalls.length > 0) holdInboxCalls(context, state, inboxCalls);
  sendReplies(context, state);
}

export function journalSettled(
  context: RunnerContext,
  state: RunnerState,
  continuation: JournalContinuation,
  settled: Settled,
): void {
  if (continuation.step === 'probe') inboxProbed(context, state, continuation.calls, settled);
  else if (continuation.step === 'inbox') inboxRead(context, state, continuation, settled);
  else {
    const { call } = continuation;
    const attempt = attemptOfCall(state, call);
    if (attempt === undefined) refuseAsLost(state, call);
    else if (call.kind === 'append') appendSettled(context, state, attempt, call, settled);
    else readSettled(context, state, attempt, call, settled);
  }
  if (settled.left === 0) sendReplies(context, state);
}

function shortageField({ store }: RunnerState, attempt: AssignedAttempt): { readonly shortage: Shortage } | undefined {
  const shortage = shortageFor(store, attempt);
  return shortage && { shortage };
}

function append(
  context: RunnerContext,
  state: RunnerState,
  attempt: AssignedAttempt,
  call: JournalCallOf<'append'>,
  positionMs?: number,
): void {
  const nowMs = attemptTimeMs(context, state, attempt);
  const circumstances = {
    open: (attempt.openKey ??= openKey(call.executionId)),
    nowMs,
    positionMs: positionMs ?? nowMs,
    heldBytes: heldBytesOf(attempt),
    // A remote worker asks for the mark only if its `start` command has shown that the cluster was upgraded.
    marksSagas: state.clusterVersion !== OLDEST_VERSION,
  };
  const valid = appendTransaction(attempt.assignment, call, circumstances);
  if (typeof valid === 'string') return refuse(state, call, valid);
  const transaction = gatedAppend(state.store, attempt, call, valid, nowMs);
  const continuation = { kind: 'journal', step: 'journal', call } as const;
  transactTogether(context, state.store, LANE, fenced(state, transaction), continuation, MERGE);
}

function appendSettled(
  context: RunnerContext,
  state: RunnerState,
  attempt: AssignedAttempt,
  call: JournalCallOf<'append'>,
  outcome: Outcome,
): void {
  if (outcome.kind === 'failed') {
    if (outcome.error !== 'invalid') return append(context, state, attempt, call);
    return refuse(state, call, `the cluster's store refused the append: ${outcome.detail ?? outcome.error}`);
  }
  const result = outcome.kind === 'done' ? 'stored' : whyNotAppended(attempt.assignment, outcome.results);
  if (typeof result === 'number') return append(context, state, attempt, call, result);
  if (result === 'lost') return refuseAsLost(state, call);
  if (result === 'conflict')
    return refuse(state, call, `the journal already has a record ${call.at}, or a child for one of these steps`);
  // A worker that still has the start of the journal has read only its end.
  const earlierBytes = Math.max(attempt.journalBytes ?? 0, attempt.execution.journalBytes ?? 0);
  attempt.journalBytes = earlierBytes + plainSizeBytes(call.records);
  countRecords(attempt, call.at, call.records, call);
  // The attempt still owned the run at this revision, so its successor gets a higher token.
  const stepToken = tokenOf({ value: attempt.assignment.value, revision: outcome.revision });
  const { executionId, fencingToken, callId } = call;
  const reply = { kind: 'appended', executionId, fencingToken, callId, stepToken } as const;
  state.journal.replies.push(Object.assign(reply, shortageField(state, attempt)));
}

/** The earlier run whose journal the call reads, if it does not read the attempt's own. */
function sourceOf({ execution }: AssignedAttempt, call: JournalCallOf<'read'>): RunRecord['resumes'] {
  return call.ofRetriedRun === true ? execution.resumes : undefined;
}

function read(context: RunnerContext, state: RunnerState, attempt: AssignedAttempt, call: JournalCallOf<'read'>): void {
  const { executionId, cursor = FIRST_CURSOR } = call;
  const source = sourceOf(attempt, call);
  const reads: Operation[] = [
    readJournal(source?.executionId ?? executionId, cursor),
    { kind: 'get', key: openKey(executionId), keysOnly: true },
  ];
  if (source !== undefined) reads.push({ kind: 'get', key: doneKey(source.executionId) });
  readStore(context, state.store, reads, { kind: 'journal', step: 'journal', call });
}

function readSettled(
  context: RunnerContext,
  state: RunnerState,
  attempt: AssignedAttempt,
  call: JournalCallOf<'read'>,
  outcome: Outcome,
): void {
  if (outcome.kind === 'failed') return read(context, state, attempt, call);
  const { executionId, cursor = FIRST_CURSOR } = call;
  const [, open, done] = outcome.results.map(foundIn);
  if (open?.modRevision !== attempt.assignment.revision) return refuseAsLost(state, call);
  const source = sourceOf(attempt, call);
  // Retention deletes a journal together with its run, and another run can then take the id.
  if (source?.createdMs !== (done && runIn(done)?.value.createdMs)) return refuse(state, call, JOURNAL_DELETED);
  const page = journalPageIn(source?.executionId ?? executionId, cursor, outcome.results);
  if (page === undefined) return refuse(state, call, `the journal is damaged after record ${cursor.from}`);
  if (source === undefined) attempt.journalBytes = (attempt.journalBytes ?? 0) + plainSizeBytes(page.records);
  if (source === undefined) countRecords(attempt, cursor.from, page.records);
  state.journal.replies.push({ kind: 'records', ...idOf(call), ...page, ...shortageField(state, attempt) });
}
