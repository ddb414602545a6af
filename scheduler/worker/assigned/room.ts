import type { Operation } from '../../../protocols/coordinator/index.js';
import type { StoreClient, Transaction } from '../../../protocols/recipes/client/client.js';
import { estimatedBytes } from '../../../runtime/codec/message-pack-size.js';
import type { Plain, PlainObject } from '../../../runtime/schema/data.js';
import { capacityOf, hasRoom } from '../../capacity/gate.js';
import { ADVANCE_BYTES, passLoanOn, putLoan } from '../../capacity/loans.js';
import { levelOf, signalledAccountOf, withRoom } from '../../capacity/runs.js';
import { OLDEST_VERSION } from '../../model/cluster-versions.js';
import { waitOf } from '../../model/durable/durable-run.js';
import type { JournalCallOf, Shortage } from '../../model/durable/protocol.js';
import { isTerminal } from '../../model/run/run.js';
import type { RunRecord } from '../../model/run/records.js';
import { ACCOUNTS } from '../../model/run/room.js';
import { isSnoozing } from '../../model/run/snooze.js';
import type { AttemptResult } from '../../model/executors/work.js';
import { requestCancellation } from '../../store/inbox.js';
import { LARGE_BYTES } from '../../store/inputs.js';
import { loanKey, resultLoansPrefix } from '../../store/keys.js';
import type { AssignedAttempt, Growth, RunnerState } from './state.js';

/*
 * The worker's part of the capacity gate. A step's result is always stored. The reply then says whether the run may
 * start its next step, or must suspend and let the dispatcher find room for it.
 */

type Append = JournalCallOf<'append'>;

/** A child up to this length takes hardly more space than the records of its call. */
const SMALL_CHILD_LENGTH = 2_000;
/** A run as large as the store may add small records up to this share, because it may be about to finish. */
const LAST_RECORDS_SHARE = 1.25;
/** One journal above both of these would exhaust the heap, which is eight times the default capacity. */
const FATAL_SHARE = 3;
const FATAL_BYTES = 64_000_000;
const REQUEUES_PER_SLOT = 2;

function growthOf(attempt: AssignedAttempt): Growth {
  const isStopping = attempt.growth === undefined && levelOf(attempt.execution) === undefined;
  return (attempt.growth ??= { readBytes: 0, recordBytes: 0, childBytes: 0, recordCount: 0, isStopping });
}

/** Counts the records at index `at`, unless this attempt has already done so. A call can arrive twice. */
export function countRecords(attempt: AssignedAttempt, at: number, records: readonly Plain[], append?: Append): void {
  const growth = growthOf(attempt);
  // After a restore, a worker first reads the end that it knew, and then the whole journal.
  if (at < (growth.countedFrom ?? Infinity)) {
    growth.countedFrom = at;
    growth.readBytes = 0;
  } else if (at < growth.recordCount) return;
  growth.recordCount = at + records.length;
  if (append?.consume !== undefined && records.some((record) => (record as PlainObject | null)?.['messageId']))
    growth.bytesBeforeSignal = journalBytesOf(attempt);
  growth[append === undefined ? 'readBytes' : 'recordBytes'] += estimatedBytes(records);
  if (append?.children !== undefined) growth.childBytes += estimatedBytes(append.children);
  growth.isStopping ||= records.some((record) => (record as PlainObject | null)?.['type'] === 'stopped');
}

/** The run's record misses the appends of a lost attempt, and a resumed function reads only the journal's end. */
function journalBytesOf(attempt: AssignedAttempt): number {
  const { readBytes, recordBytes } = growthOf(attempt);
  return Math.max(readBytes, attempt.execution.room?.bytes ?? 0) + recordBytes;
}

/** The size of the journals that cannot be freed before this run ends. */
export function heldBytesOf(attempt: AssignedAttempt): number {
  return journalBytesOf(attempt) + (attempt.execution.room?.ancestry?.bytes ?? 0);
}

function addedBytesOf({ growth }: AssignedAttempt): number {
  return growth === undefined ? 0 : growth.recordBytes + growth.childBytes;
}

function threatensHeap(store: StoreClient, attempt: AssignedAttempt): boolean {
  return heldBytesOf(attempt) >= Math.max(FATAL_SHARE * capacityOf(store), FATAL_BYTES);
}

/**
 * Whether the dispatcher has admitted a durable run at an outdated size. Its last response can be older than all the
 * steps of the slot's previous attempt, and this worker has written those steps. The dispatcher soon learns the size. If
 * it still sends such runs, its member has a larger capacity, and the two must not pass them back and forth.
 * A run's first assignment is no sign of that: the dispatcher takes a run that was submitted by name for a plain task.
 */
export function mustRequeue(state: Pick<RunnerState, 'store' | 'slots' | 'outdatedRuns'>, run: RunRecord): boolean {
  if (run.task.durable !== true) return false;
  const isOutdated = !hasRoom(state.store, 'intake') && run.room?.loan === undefined && levelOf(run) !== undefined;
  if (!isOutdated) state.outdatedRuns = 0;
  else if (run.snooze !== undefined) state.outdatedRuns++;
  return isOutdated && state.outdatedRuns <= REQUEUES_PER_SLOT * state.slots;
}

/** Undefined while the store has room for everything. */
export function shortageFor(store: StoreClient, attempt: AssignedAttempt): Shortage | undefined {
  if (hasRoom(store, 'start')) return undefined;
  const { isStopping } = growthOf(attempt);
  if (threatensHeap(store, attempt)) return { mustYield: !isStopping, childLength: 0, omitsResults: true };
  if (isStopping) return undefined;
  const loan = attempt.execution.room?.loan;
  const allowedBytes = loan === undefined ? LARGE_BYTES : loan.isExclusive ? Infinity : ADVANCE_BYTES;
  return {
    mustYield: !hasRoom(store, 'step') && addedBytesOf(attempt) >= allowedBytes,
    childLength: hasRoom(store, 'intake') ? SMALL_CHILD_LENGTH : 0,
  };
}

/** Adds the attempt's loan to an append, and stops a run that can never fit. */
export function gatedAppend(
  store: StoreClient,
  attempt: AssignedAttempt,
  { records, children = [] }: Append,
  transaction: Transaction,
  nowMs: number,
): Transaction {
  if (hasRoom(store, 'start')) return transaction;
  const { execution: run } = attempt;
  const then = [...transaction.then];
  const [heldBytes, capacity, bytes] = [heldBytesOf(attempt), capacityOf(store), estimatedBytes(records)];
  const loan = run.room?.loan;
  const addedBytes = addedBytesOf(attempt) + bytes + estimatedBytes(children);
  if (loan !== undefined && addedBytes > ADVANCE_BYTES) then.push(putLoan(run, loan.account, loan.bytes + addedBytes));
  if (!growthOf(attempt).isStopping && heldBytes >= (bytes < LARGE_BYTES ? LAST_RECORDS_SHARE : 1) * capacity) {
    const reason =
      `the run can never fit in the store: it has recorded ${heldBytes} bytes, and the capacity is ${capacity}; ` +
      'return references to large data, continue the run as new, or raise the heap limit or maxStateBytes';
    // The worker reacts to this message by cancelling the run's children and compensating.
    then.push(...requestCancellation(run.executionId, nowMs, reason).then);
  }
  return { ...transaction, then };
}

/** Whether the run's cancellation may have come from `gatedAppend`, and not from a user. */
export function isTooLarge(store: StoreClient, attempt: AssignedAttempt): boolean {
  return heldBytesOf(attempt) >= capacityOf(store);
}

/** A run that was stopped for its size has failed. */
export function failedIfTooLarge(store: StoreClient, attempt: AssignedAttempt, result: AttemptResult): AttemptResult {
  if (result.durable?.kind !== 'cancelled' || !isTooLarge(store, attempt)) return result;
  return { ...result, durable: { ...result.durable, kind: 'failed' } };
}

/** The record to store when an attempt ends. */
export function withGrowth(store: StoreClient, attempt: AssignedAttempt, after: RunRecord): RunRecord {
  if (isTerminal(after.state)) {
    if (after.room === undefined) return after;
    const { room, ...ended } = after;
    // A late signal for a failed descendant must find its top run.
    if (room.ancestry !== undefined && after.state !== 'SUCCEEDED')
      return { ...ended, room: { ancestry: room.ancestry } };
    return ended;
  }
  if (attempt.growth === undefined) return withRoom(after);
  if (after.continued !== attempt.execution.continued) return withRoom(after, { bytes: 0, isStopping: false });
  return withRoom(after, { bytes: journalBytesOf(attempt), ...(attempt.growth.isStopping && { isStopping: true }) });
}

/**
 * A signal leaves the inbox when the function reads it. If the run then gives up its slot, its record must show that it
 * may use an account for signals. Otherwise it could wait behind a borrower whose own signal never comes.
 * The run's size before the signal decides the account. A run that grows afterwards must not block the large runs.
 */
export function withSignalNoted(state: RunnerState, attempt: AssignedAttempt, after: RunRecord): RunRecord {
  const bytes = attempt.growth?.bytesBeforeSignal;
  if (bytes === undefined && after.room?.signalAccount === undefined) return after;
  if (waitOf(after) !== undefined || after.continued !== attempt.execution.continued) {
    if (after.room?.signalAccount === undefined) return after;
    const { signalAccount: _signalAccount, ...room } = after.room;
    return { ...after, room };
  }
  if (bytes === undefined || hasRoom(state.store, 'start') || !isSnoozing(after)) return after;
  if (state.clusterVersion === OLDEST_VERSION) return after;
  return withRoom(after, { signalAccount: signalledAccountOf(after, bytes) });
}

/** The operations that replace an attempt's advance with what it has really added. */
export function settleLoans(store: StoreClient, attempt: AssignedAttempt, after: RunRecord): readonly Operation[] {
  const { execution: run } = attempt;
  const { executionId, room, task, continued } = run;
  const loan = room?.loan;
  if (isTerminal(after.state)) {
    const passed = loan && passLoanOn(run, loan.account, estimatedBytes(after.result));
    return passed === undefined ? [] : [passed];
  }
  const operations: Operation[] = [];
  if (task.durable === true) operations.push({ kind: 'delete-prefix', prefix: resultLoansPrefix(executionId) });
  const isContinued = after.continued !== continued;
  for (const account of isContinued && room?.hasBorrowed === true ? ACCOUNTS : [])
    if (account !== loan?.account) operations.push({ kind: 'delete', key: loanKey(executionId, account) });
  if (loan === undefined) return operations;
  const otherBytes = isContinued ? 0 : loan.bytes + addedBytesOf(attempt) - estimatedBytes(withoutClaim(run));
  return [...operations, putLoan(run, loan.account, otherBytes + estimatedBytes(after))];
}

function withoutClaim(run: RunRecord): RunRecord {
  return { ...withRoom(run), claim: null };
}
