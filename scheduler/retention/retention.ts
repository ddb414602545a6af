import { actor, type Actor } from '../../runtime/actor.js';
import type { Context } from '../../runtime/context.js';
import type { Plain } from '../../runtime/data.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema.js';
import {
  compareType,
  coordinatorAnswers,
  type Compare,
  type KeyValue,
  type Operation,
} from '../../protocols/coordinator/index.js';
import {
  newStoreClient,
  readStore,
  storeTimers,
  transact,
  type Settled,
  type StoreClient,
} from '../../protocols/recipes/client/client.js';
import { plainSizeBytes } from '../../protocols/store/index.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';
import type { SchedulerOptions } from '../options.js';
import { expiringKeyIn } from '../store/expiring-key.js';
import { KEYS } from '../store/keys.js';
import { isUnchanged, put } from '../store/operations.js';
import { packExecution } from '../store/packed-execution.js';
import { beginReading, nextPage, turnPage, withoutPages, type Reading } from '../store/pages.js';
import { decode, decodeCursor, tickType, type Execution } from '../store/records.js';
import { hadEndedBy } from '../store/schedule.js';
import { executionIn } from '../store/stored-execution.js';
import { newTimes, noteTime, shareBefore, startOfNewest, startWithin, type Times } from './newest.js';
import { forgottenMs, isRememberedKey, isToBeRemembered, rememberedKey } from './remembered-key.js';

/** The actor that removes old records on behalf of the elected planner of its node. */
export const RETENTION_ACTOR = 'retention';

export const retentionRequests = messages('retention-request', {
  /**
   * Removes what is too old at `nowMs`, as long as `guard` holds. While it is at work it goes on under the new guard.
   */
  'remove-old': { guard: compareType, nowMs: t.int },
});

const retentionMessages = combineMessages(
  'retention',
  combineMessages('retention', retentionRequests, messages('retention', { 'read-on': {} })),
  combineMessages('retention', coordinatorAnswers, storeTimers),
);
type RetentionMessage = MessageOf<typeof retentionMessages>;
type RetentionContext = Context<RetentionMessage>;

/** Executions that ended earlier go, and of those that went already the keys that are remembered. */
type Bounds = { readonly executionsMs: number; readonly keysMs: number };

/**
 * One way through the executions that have ended, and then through the ledger: ticks, expiring keys and schedules. The
 * ledger may hold millions, so a round breaks off there when the next is asked for, and that one goes on from the same
 * place once it has seen to the executions.
 */
type Round = {
  guard: Compare;
  readonly nowMs: number;
  readonly from: Bounds;
  /** Undefined when all has been read. */
  reading: Reading | undefined;
  /** Where the ledger is to be read on, if not at its beginning. */
  ledger: Reading | undefined;
  ledgerRecordsRead: number;
  /** The time of the round that is to follow at once, if any. */
  nextRoundMs: number | null;
  /** What is still to be done about that which was read. */
  changes: Operation[];
  readonly kept: { readonly [K in keyof Bounds]: Times };
};

interface RetentionState {
  readonly options: SchedulerOptions;
  readonly store: StoreClient;
  round: Round | null;
  /** When the oldest execution had ended that the last round had room for. Later rounds have no more room. */
  roomFromMs: number;
}

/** Most records that one transaction changes. */
const CHANGED_AT_ONCE = 100;
/** Between two pages of which all stays, so that looking takes little from those who work. */
const PAUSE_MS = 5;
/** After a long page the pause is longer, so that no more records than these are looked at in a millisecond. */
const READ_PER_MS = 32;
/** A round reads so much of the ledger before it makes way, so that the ledger comes to an end however long executions take. */
const LEDGER_RECORDS_MIN = 10_000;
/** The share of a history that may wait for the next round, where the last minute alone has more than is kept. */
const SURPLUS_UNDER_LOAD = 1 / 4;

/**
 * Keeps the history of executions and ticks within bounds, beside the work: a page or a transaction at a time, and as
 * long as there is something to remove.
 */
export const retention: Actor<RetentionState, RetentionMessage, SchedulerOptions & Plain> = actor(retentionMessages, {
  init: (options: SchedulerOptions & Plain): RetentionState => ({
    options,
    store: newStoreClient(options.store),
    round: null,
    roomFromMs: 0,
  }),
  on: {
    ...storeHandlers<RetentionState, RetentionContext>(onStore),
    'remove-old'(context, state, { guard, nowMs }) {
      const { round } = state;
      if (round === null) return beginRound(context, state, { guard, nowMs, ledger: undefined }, 0);
      round.guard = guard;
      if (round.ledgerRecordsRead >= LEDGER_RECORDS_MIN) round.nextRoundMs = nowMs;
    },
    'read-on': goOn,
  },
  signals: {
    askTimedOut: (context, state, question) => storeTimedOut(context, state, question, onStore),
  },
});

function beginRound(
  context: RetentionContext,
  state: RetentionState,
  { guard, nowMs, ledger }: Pick<Round, 'guard' | 'nowMs' | 'ledger'>,
  keysMs: number,
): void {
  const reading = beginReading([KEYS.doneExecutions, KEYS.ticks, KEYS.expiringKeys, KEYS.schedules]);
  const { retentionMs, retentionLeastMs } = state.options;
  const executionsMs = Math.max(nowMs - retentionMs, Math.min(state.roomFromMs, nowMs - retentionLeastMs));
  const kept = { executionsMs: newTimes(), keysMs: newTimes() };
  const from = { executionsMs, keysMs };
  state.round = { guard, nowMs, from, reading, ledger, ledgerRecordsRead: 0, nextRoundMs: null, changes: [], kept };
  goOn(context, state);
}

/** Changes a batch where one is full or the last, else reads a page. */
function goOn(context: RetentionContext, state: RetentionState): void {
  const { round } = state;
  if (round === null) return;
  const { guard, changes, reading } = round;
  if (reading !== undefined && changes.length < CHANGED_AT_ONCE) {
    return readStore(context, state.store, nextPage(reading), { kind: 'page' });
  }
  if (changes.length === 0) return endRound(context, state, round);
  // Gossip knows no transaction within another one.
  const flatUpTo = state.options.assigns ? -1 : changes.findIndex(({ kind }) => kind === 'txn');
  const then = changes.splice(0, flatUpTo < 0 ? CHANGED_AT_ONCE : Math.min(Math.max(flatUpTo, 1), CHANGED_AT_ONCE));
  const [inner] = then;
  if (flatUpTo === 0 && inner?.kind === 'txn') {
    const removal = { compare: [guard, ...inner.compare], then: inner.then, else: [] };
    return transact(context, state.store, removal, { kind: 'removal' });
  }
  transact(context, state.store, { compare: [guard], then, else: [] }, { kind: 'change' });
}

/**
 * What grew beyond the numbers that are kept goes at once. But where the last minute alone has more, all of that would be
 * read again for the sake of a few: they go with the next round.
 */
function endRound(context: RetentionContext, state: RetentionState, round: Round): void {
  const { guard, nowMs, ledger, nextRoundMs, kept } = round;
  const { retentionCount, retentionBytes, retentionLeastMs, dedupeKeyCount } = state.options;
  const { executionsMs: executions, keysMs: keys } = kept;
  state.round = null;
  state.roomFromMs = Math.max(startOfNewest(executions, retentionCount), startWithin(executions, retentionBytes));
  const keysFromMs = startOfNewest(keys, dedupeKeyCount);
  const oldFromMs = nowMs - retentionLeastMs;
  const surplus = shareBefore(executions, Math.min(state.roomFromMs, oldFromMs));
  const isTooMuch = surplus > (state.roomFromMs > oldFromMs ? SURPLUS_UNDER_LOAD : 0);
  if (ledger !== undefined || isTooMuch || shareBefore(keys, keysFromMs) > 0) {
    beginRound(context, state, { guard, nowMs: nextRoundMs ?? nowMs, ledger }, keysFromMs);
  }
}

function onStore(context: RetentionContext, state: RetentionState, event: StoreEvent): void {
  const { round } = state;
  if (event.kind !== 'settled' || round === null) return;
  const { settled } = event;
  const { kind } = settled.purpose as { readonly kind: 'page' | 'change' | 'removal' };
  if (kind === 'page') return pageSettled(context, state, round, settled);
  // Another planner is in office, or the store does not serve: the next request begins anew.
  if (settled.kind === 'done' || (kind === 'removal' && settled.kind === 'lost')) goOn(context, state);
  else state.round = null;
}

function pageSettled(context: RetentionContext, state: RetentionState, round: Round, settled: Settled): void {
  if (round.reading === undefined) return;
  if (settled.kind === 'failed') {
    const reading = settled.error === 'invalid' ? withoutPages(round.reading) : undefined;
    if (reading === undefined) return void (state.round = null);
    round.reading = reading;
    return goOn(context, state);
  }
  const { entries, rest } = turnPage(round.reading, settled.results);
  const changes = entries.flatMap((entry) => changeOf(state, round, entry) ?? []);
  round.changes.push(...changes);
  readOn(round, entries.length, rest);
  if (changes.length > 0 || round.reading === undefined) goOn(context, state);
  else context.setTimer('read-on', Math.max(PAUSE_MS, entries.length / READ_PER_MS), { type: 'read-on' });
}

/** Chooses what follows a page of so many records: `rest`, the ledger where it was left, or the end of the round. */
function readOn(round: Round, records: number, rest: Reading | undefined): void {
  if (!isOfExecutions(round.reading)) round.ledgerRecordsRead += records;
  if (round.nextRoundMs !== null) [round.reading, round.ledger] = [undefined, rest];
  else if (isOfExecutions(rest)) round.reading = rest;
  else [round.reading, round.ledger] = [round.ledger ?? rest, undefined];
}

function isOfExecutions(reading: Reading | undefined): boolean {
  return reading?.prefixes[0] === KEYS.doneExecutions;
}

/** What is to be done about a record; one that cannot be read stays. */
function changeOf({ options }: RetentionState, round: Round, entry: KeyValue): Operation | undefined {
  const { key } = entry;
  if (key.startsWith(KEYS.expiringKeys)) return removalOfExpired(entry, round.nowMs - options.retentionLeastMs);
  if (key.startsWith(KEYS.schedules)) {
    // So long a late repetition of the command that made it changes nothing, and its ticks may be in the ledger.
    return removalOfEnded(entry, round.nowMs - Math.max(options.dedupeKeyMs, options.retentionMs));
  }
  if (key.startsWith(KEYS.ticks)) {
    const tick = decode(tickType, entry)?.value;
    const isOld = tick !== undefined && tick.recordedMs < round.nowMs - options.retentionMs;
    return isOld ? { kind: 'delete', key } : undefined;
  }
  const execution = executionIn(entry)?.value;
  if (execution === undefined) return undefined;
  const left = leftOf(options, round, execution);
  if (left !== undefined && isRememberedKey(left)) noteTime(round.kept.keysMs, left.finishedMs);
  else if (left !== undefined) noteTime(round.kept.executionsMs, left.finishedMs, plainSizeBytes(left));
  if (left === execution) return undefined;
  if (left === undefined) return { kind: 'delete', key };
  return put(key, typeof entry.value === 'string' ? (packExecution(left) ?? left) : left);
}

function removalOfExpired(entry: KeyValue, expiredByMs: number): Operation | undefined {
  return (expiringKeyIn(entry)?.untilMs ?? Infinity) > expiredByMs ? undefined : removalIfUnchanged(entry);
}

function removalOfEnded(entry: KeyValue, endedByMs: number): Operation | undefined {
  const cursor = decodeCursor(entry)?.value;
  return cursor !== undefined && hadEndedBy(cursor, endedByMs) ? removalIfUnchanged(entry) : undefined;
}

/** A submission may take the key anew between the reading and the removal. */
function removalIfUnchanged({ key, modRevision }: KeyValue): Operation {
  return { kind: 'txn', compare: [isUnchanged(key, modRevision)], then: [{ kind: 'delete', key }], else: [] };
}

/** What stays of an execution: all, the memory of its key, or nothing. */
function leftOf(
  { dedupeKeyMs }: SchedulerOptions,
  { nowMs, from }: Round,
  execution: Execution,
): Execution | undefined {
  const isKey = isRememberedKey(execution);
  if (!isKey && execution.finishedMs >= from.executionsMs) return execution;
  if (!isKey && !isToBeRemembered(execution)) return undefined;
  const key = isKey ? execution : rememberedKey(execution, dedupeKeyMs);
  return forgottenMs(key) >= nowMs && key.finishedMs >= from.keysMs ? key : undefined;
}
