import { actor, type Actor } from '../../runtime/actor/actor.js';
import type { Context } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';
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
import { plainEqual } from '../../protocols/store/index.js';
import { storeHandlers, storeTimedOut, type StoreEvent } from '../../protocols/recipes/client/routing.js';
import type { SchedulerOptions } from '../options.js';
import { finishedMsOf, KEYS } from '../store/keys.js';
import { put } from '../store/operations.js';
import { packExecution } from '../store/packed-execution.js';
import { startScan, nextPage, consumePage, withoutPages } from '../store/pages.js';
import type { Execution } from '../model/execution/records.js';
import { executionIn } from '../store/stored-execution.js';
import {
  newAgeSample,
  addToSample,
  sampleBefore,
  shareBefore,
  startOfNewest,
  startWithin,
  type AgeSample,
} from './age-sample.js';
import { forgottenMs, isRememberedKey, isToBeRemembered, rememberedKey } from './remembered-key.js';
import { assert } from '../../runtime/assert.js';
import { newReminder, remindPlanner, scanFinished, startReminder, storeChanged, type Reminder } from './reminder.js';
import { endedRunsIn, retainedBytesOf } from '../store/ended-runs.js';
import { removalOfListed } from './listed-runs.js';
import { batchesAfter, batchLength, fillsBatch, longestPage, pauseAfterMs } from './pace.js';
import { noteExpiry, RECORDS, type Records, type Round } from './round.js';
import { deleteJournalAndInbox } from '../store/journal.js';
import { observed } from '../observations.js';
import type { PrunedRuns } from '../store/pruned-runs.js';
import { ifUnchanged, removalOfOther } from './other-records.js';

export const retentionRequests = messages('retention-request', {
  /**
   * Deletes the records that have expired by `nowMs`. Each deletion requires the planner's leadership condition,
   * `guard`. If a scan is already running, it continues with the new `guard`.
   */
  'remove-old': {
    guard: compareType,
    nowMs: t.int,
    /** Set from cluster version 12 on, because older nodes cannot read a rollout record that is marked as idle. */
    includesRollouts: t.optional(t.bool),
    /** Set from cluster version 12 on, when finished runs are listed in an index. See `store/ended-runs.ts`. */
    readsIndex: t.optional(t.bool),
    /** Set by a planner that sleeps until it is reminded. See `reminder.ts`. */
    remindsPlanner: t.optional(t.bool),
  },
  /** The response of this node's archive to the observation `retention-waits`. */
  'archive-ready': {},
});

const OTHER_PREFIXES = Object.freeze([KEYS.ticks, KEYS.expiringKeys, KEYS.schedules, KEYS.rollouts]);

const retentionMessages = combineMessages(
  'retention',
  retentionRequests,
  messages('retention', { 'read-on': { of: t.oneOf(...RECORDS) }, 'remind-planner': {} }),
  coordinatorAnswers,
  storeTimers,
);
type RetentionMessage = MessageOf<typeof retentionMessages>;
type RetentionContext = Context<RetentionMessage>;

type RetentionContinuation = { readonly kind: 'page' | 'change' | 'removal'; readonly of: Records };

interface RetentionState {
  readonly options: SchedulerOptions;
  readonly store: StoreClient<RetentionContinuation>;
  readonly rounds: Map<Records, Round>;
  /** The cutoff from the last scan: runs that ended before this time exceed `retentionCount` or `retentionBytes`. */
  roomFromMs: number;
  /** The runs in the index that will leave a dedupe marker, as the last scan of the index has seen them. */
  keyed: AgeSample;
  /** The last complete scan of the finished runs themselves: its planner, its time, and when the next one is due. */
  lastScan: { readonly guard: Compare; readonly atMs: number; readonly dueMs: number } | null;
  readonly reminder: Reminder;
  /** Covers the finished runs that this actor has deleted, or is about to. */
  pruned: PrunedRuns;
}

/** Under heavy load, retention tolerates this fraction of excess finished runs before it starts an extra scan. */
const SURPLUS_UNDER_LOAD = 1 / 4;
/**
 * The finished runs themselves are read at least this often. A node that had not yet seen cluster version 12 may have
 * ended a run without listing it in the index.
 */
const SCAN_EVERY_MS = 3_600_000;
/** Finished runs are deleted after this long, even if the archive has not read them. */
const ARCHIVE_TIMEOUT_MS = 30_000;

/**
 * Keeps the history of runs and ticks within the retention limits. It works in the background, one page at a time,
 * until there is nothing left to delete.
 */
export const retention: Actor<RetentionState, RetentionMessage, SchedulerOptions & Plain> = actor(retentionMessages, {
  init: (options: SchedulerOptions & Plain): RetentionState => ({
    options,
    store: newStoreClient(options.store),
    rounds: new Map(),
    roomFromMs: 0,
    keyed: newAgeSample(),
    lastScan: null,
    reminder: newReminder(),
    pruned: { revision: 0, endedMs: 0 },
  }),
  on: {
    ...storeHandlers<RetentionState, RetentionContext>(onStore),
    'remove-old'(context, state, { guard, nowMs, includesRollouts = false, readsIndex = false, remindsPlanner }) {
      if (remindsPlanner === true) startReminder(context, state, state.rounds.size === 0 ? RECORDS.length : 0);
      const startedMs = context.nowMs();
      for (const of of RECORDS) {
        const round = state.rounds.get(of);
        const start = { of, guard, nowMs, startedMs, includesRollouts, readsIndex: readsIndex && of === 'executions' };
        const archive = of === 'executions' && state.options.hasArchive === true ? 'unasked' : 'none';
        if (round === undefined) startRound(context, state, { ...start, archive, listedFromRevision: Infinity }, 0);
        else round.guard = guard;
      }
    },
    'archive-ready'(context, state) {
      const round = state.rounds.get('executions');
      if (round?.archive !== 'asked') return;
      context.cancelTimer('archive');
      round.archive = 'ready';
      proceed(context, state, round);
    },
    'remind-planner': remindPlanner,
    'watch-events': (context, state, { watchId, events }) => storeChanged(context, state, watchId, events),
    'watch-ended': (context, state, { watchId }) => storeChanged(context, state, watchId),
    'read-on'(context, state, { of }) {
      const round = state.rounds.get(of);
      if (round !== undefined) readPage(context, state, round);
    },
  },
  signals: { askTimedOut: (context, state, question) => storeTimedOut(context, state, question, onStore) },
});

type RoundStart = Pick<
  Round,
  'of' | 'guard' | 'nowMs' | 'startedMs' | 'includesRollouts' | 'readsIndex' | 'listedFromRevision' | 'archive'
>;

function startRound(context: RetentionContext, state: RetentionState, start: RoundStart, keysMs: number): void {
  const { of, guard, nowMs, startedMs, includesRollouts, readsIndex } = start;
  const others = OTHER_PREFIXES.filter((prefix) => includesRollouts || prefix !== KEYS.rollouts);
  const reading = startScan(of === 'others' ? others : [readsIndex ? KEYS.ended : KEYS.doneExecutions]);
  const index = {
    readsIndex,
    listedFromRevision: readsIndex ? Infinity : start.listedFromRevision,
    scanDueMs: Infinity,
  };
  const rollouts = { includesRollouts, scheduledRollouts: new Set<string>() };
  const { retentionMs, retentionLeastMs } = state.options;
  const executionsMs = Math.max(nowMs - retentionMs, Math.min(state.roomFromMs, nowMs - retentionLeastMs));
  const kept = { executionsMs: newAgeSample(), keysMs: newAgeSample(), keyedMs: newAgeSample() };
  const keyedMs = startOfNewest(sampleBefore(state.keyed, executionsMs), state.options.dedupeKeyCount);
  const from = { executionsMs, keysMs, keyedMs };
  const pace = { pauseEndMs: 0, waitsSinceMs: context.nowMs() };
  const changing = { changes: [], transactionsInFlight: 0, transactionsMax: 1, hasFailed: false };
  const round: Round = {
    of,
    guard,
    nowMs,
    startedMs,
    archive: start.archive,
    expiryMs: Infinity,
    from,
    reading,
    ...index,
    ...rollouts,
    ...pace,
    ...changing,
    kept,
  };
  state.rounds.set(of, round);
  proceed(context, state, round);
}

/** Sends the pending writes if they fill a batch or the scan is finished. Otherwise reads the next page. */
function proceed(context: RetentionContext, state: RetentionState, round: Round): void {
  const { changes, reading } = round;
  if (reading !== undefined && !fillsBatch(changes)) return readAfterPause(context, state, round);
  if (changes.length === 0) return endRound(context, state, round);
  if (round.archive === 'unasked') return askArchive(context, round);
  round.waitsSinceMs = context.nowMs();
  do changeBatch(context, state, round);
  while (fillsBatch(changes) && round.transactionsInFlight < round.transactionsMax);
}

/** Lets the archive read the finished runs before any is deleted. */
function askArchive(context: RetentionContext, round: Round): void {
  round.archive = 'asked';
  context.observe(observed.retentionWaits());
  context.setTimer('archive', ARCHIVE_TIMEOUT_MS, { type: 'archive-ready' });
}

function changeBatch(context: RetentionContext, state: RetentionState, round: Round): void {
  const { of, guard, changes } = round;
  round.transactionsInFlight++;
  // The gossip coordinator does not support nested transactions.
  const flatUpTo = state.options.assigns ? -1 : changes.findIndex(({ kind }) => kind === 'txn');
  const then = changes.splice(0, Math.min(batchLength(changes), flatUpTo < 0 ? Infinity : Math.max(flatUpTo, 1)));
  const [inner] = then;
  // `includesRollouts` stands for cluster version 12.
  const noted = round.archive === 'ready' && round.includesRollouts ? [put(KEYS.pruned, state.pruned)] : [];
  if (flatUpTo === 0 && inner?.kind === 'txn') {
    const removal = { compare: [guard, ...inner.compare], then: [...inner.then, ...noted], else: [] };
    return transact(context, state.store, removal, { kind: 'removal', of });
  }
  transact(context, state.store, { compare: [guard], then: [...then, ...noted], else: [] }, { kind: 'change', of });
}

/**
 * Reads the next page after a pause. A local store responds immediately, so without the pause the scan would starve
 * other work.
 */
function readAfterPause(context: RetentionContext, state: RetentionState, round: Round): void {
  const { of, pauseEndMs } = round;
  const leftMs = pauseEndMs - context.nowMs();
  if (leftMs <= 0) return readPage(context, state, round);
  round.waitsSinceMs = pauseEndMs;
  context.setTimer(`read-on/${of}`, leftMs, { type: 'read-on', of });
}

function readPage(context: RetentionContext, { store }: RetentionState, { of, reading }: Round): void {
  if (reading !== undefined) readStore(context, store, nextPage(reading), { kind: 'page', of });
}

/**
 * Finishes a scan. If finished runs still exceed the count or size limit, another scan starts immediately. Under heavy
 * load, the limits may be impossible to meet, because runs younger than `retentionLeastMs` cannot be deleted. To avoid
 * endless scanning, an excess of up to `SURPLUS_UNDER_LOAD` is tolerated.
 */
function endRound(context: RetentionContext, state: RetentionState, round: Round): void {
  const { of, nowMs, kept } = round;
  state.rounds.delete(of);
  const finish = (expiryMs: number): void => scanFinished(context, state, round.startedMs + expiryMs - nowMs);
  if (of !== 'executions') return finish(round.expiryMs);
  const { retentionCount, retentionBytes, retentionLeastMs, dedupeKeyCount } = state.options;
  const { executionsMs: executions, keysMs: keys } = kept;
  state.roomFromMs = Math.max(startOfNewest(executions, retentionCount), startWithin(executions, retentionBytes));
  if (round.readsIndex) state.keyed = kept.keyedMs;
  const keysFromMs = startOfNewest(keys, dedupeKeyCount);
  const oldFromMs = nowMs - retentionLeastMs;
  const surplus = shareBefore(executions, Math.min(state.roomFromMs, oldFromMs));
  const isTooMuch = surplus > (state.roomFromMs > oldFromMs ? SURPLUS_UNDER_LOAD : 0);
  if (isTooMuch || shareBefore(keys, keysFromMs) > 0) return startRound(context, state, round, keysFromMs);
  if (!round.readsIndex) state.lastScan = { guard: round.guard, atMs: nowMs, dueMs: round.scanDueMs };
  else if (isScanDue(state, round)) return startRound(context, state, { ...round, readsIndex: false }, 0);
  // Runs beyond the count or size limit are deleted as soon as they are old enough.
  if (shareBefore(executions, state.roomFromMs) > 0) return finish(nowMs);
  finish(round.readsIndex ? Math.min(round.expiryMs, state.lastScan!.dueMs) : round.expiryMs);
}

/** Whether the runs themselves must be read. Another planner may have left records that the index no longer lists. */
function isScanDue({ lastScan, options }: RetentionState, { guard, nowMs }: Round): boolean {
  if (lastScan === null || !plainEqual(lastScan.guard, guard)) return true;
  return nowMs >= lastScan.dueMs || Math.abs(nowMs - lastScan.atMs) >= Math.min(SCAN_EVERY_MS, options.retentionMs);
}

function onStore(context: RetentionContext, state: RetentionState, event: StoreEvent<RetentionContinuation>): void {
  if (event.kind !== 'settled') return;
  const { settled } = event;
  const { kind, of } = settled.continuation;
  const round = state.rounds.get(of);
  assert(round !== undefined, 'a round exists while its store requests are in flight');
  if (kind === 'page') return pageSettled(context, state, round, settled);
  round.hasFailed ||= settled.kind === 'failed' || (kind === 'change' && settled.kind === 'lost');
  if (--round.transactionsInFlight > 0) return;
  round.transactionsMax = batchesAfter(context.nowMs() - round.waitsSinceMs);
  if (round.hasFailed) state.rounds.delete(of);
  else proceed(context, state, round);
}

function pageSettled(context: RetentionContext, state: RetentionState, round: Round, settled: Settled): void {
  const { of, reading } = round;
  assert(reading !== undefined && round.transactionsInFlight === 0, 'a round reads pages only between its writes');
  if (settled.kind === 'failed') {
    round.reading = settled.error === 'invalid' ? withoutPages(reading) : undefined;
    return round.reading === undefined ? void state.rounds.delete(of) : proceed(context, state, round);
  }
  const { entries, rest } = consumePage(reading, settled.results);
  round.reading = rest && { ...rest, size: Math.min(rest.size, longestPage(context.nowMs() - round.waitsSinceMs)) };
  const changeOf = round.readsIndex ? changeOfListed : of === 'executions' ? changeOfExecution : removalOfOther;
  round.changes = round.changes.concat(entries.flatMap((entry) => changeOf(state, round, entry) ?? []));
  round.pauseEndMs = context.nowMs() + pauseAfterMs(entries.length);
  proceed(context, state, round);
}

/** Returns an operation that deletes an entry of the index and the runs that it lists, if they have expired. */
function changeOfListed(state: RetentionState, round: Round, entry: KeyValue): Operation | undefined {
  const finishedMs = finishedMsOf(entry.key);
  if (finishedMs >= round.from.executionsMs) {
    for (const { executionId, bytes } of endedRunsIn(entry)) {
      addToSample(round.kept.executionsMs, finishedMs, bytes);
      if (isToBeRemembered(executionId)) addToSample(round.kept.keyedMs, finishedMs);
    }
    noteExpiry(round, finishedMs + state.options.retentionMs);
    round.listedFromRevision = Math.min(round.listedFromRevision, entry.modRevision);
    return undefined;
  }
  const { removal, leavesRuns } = removalOfListed(entry, finishedMs >= round.from.keyedMs);
  if (leavesRuns) state.lastScan = null;
  notePruned(state, entry, finishedMs);
  return removal;
}

/**
 * Returns an operation that deletes or shrinks a finished run's record, if it has expired. Unreadable records are kept.
 */
function changeOfExecution(state: RetentionState, round: Round, entry: KeyValue): Operation | undefined {
  const { options } = state;
  const { key } = entry;
  const execution = executionIn(entry)?.value;
  if (execution === undefined) return undefined;
  const left = leftOf(options, round, execution);
  if (left !== undefined && isRememberedKey(left)) addToSample(round.kept.keysMs, left.finishedMs);
  else if (left !== undefined) addToSample(round.kept.executionsMs, left.finishedMs, retainedBytesOf(left));
  if (left !== undefined)
    noteExpiry(round, isRememberedKey(left) ? forgottenMs(left) : left.finishedMs + options.retentionMs);
  if (left !== undefined && isRememberedKey(left)) round.scanDueMs = Math.min(round.scanDueMs, forgottenMs(left));
  else if (left !== undefined && entry.createRevision < round.listedFromRevision) round.scanDueMs = 0;
  if (left === execution) return undefined;
  if (!isRememberedKey(execution)) notePruned(state, entry, execution.finishedMs);
  const packed = left && typeof entry.value === 'string' ? packExecution(left) : undefined;
  const change: Operation = left === undefined ? { kind: 'delete', key } : put(key, packed ?? left);
  if (execution.task.durable !== true) return change;
  return ifUnchanged(entry, [change, deleteJournalAndInbox(execution.executionId)]);
}

function notePruned(state: RetentionState, { modRevision }: KeyValue, finishedMs: number): void {
  const { revision, endedMs } = state.pruned;
  state.pruned = { revision: Math.max(revision, modRevision), endedMs: Math.max(endedMs, finishedMs) };
}

/** Returns what to keep of a run: the whole record, a dedupe marker, or nothing. */
function leftOf(options: SchedulerOptions, { nowMs, from }: Round, execution: Execution): Execution | undefined {
  const isKey = isRememberedKey(execution);
  if (!isKey && execution.finishedMs >= from.executionsMs) return execution;
  if (!isKey && !isToBeRemembered(execution.executionId)) return undefined;
  const key = isKey ? execution : rememberedKey(execution, options.dedupeKeyMs);
  return forgottenMs(key) >= nowMs && key.finishedMs >= from.keysMs ? key : undefined;
}
