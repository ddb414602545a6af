import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { batchLimit, readStore, transact, type Settled } from '../../protocols/recipes/client/client.js';
import { plainEqual } from '../../protocols/store/index.js';
import { observe } from '../observations.js';
import { DEFAULT_SCHEDULER_OPTIONS, type SchedulerOptions } from '../options.js';
import { KEYS } from '../store/keys.js';
import { ifUnchanged, put } from '../store/operations.js';
import { packRun } from '../store/packed-run.js';
import { startScan, nextPage, consumePage, withoutPages } from '../store/pages.js';
import { isRememberedKey } from '../model/run/run.js';
import type { RunRecord } from '../model/run/records.js';
import { opaqueRunIn } from '../store/stored-run.js';
import { newAgeSample, addToSample, shareBefore, startOfNewest, startWithin } from './age-sample.js';
import {
  forgottenMs,
  isRecentReceipt,
  isToBeRemembered,
  markerMsOf,
  keyMsOf,
  rememberedKey,
} from './remembered-key.js';
import { assert } from '../../runtime/assert.js';
import { scanFinished } from './reminder.js';
import { endedRunOf, isNeededForUndo, retainedBytesOf } from '../store/ended-runs.js';
import { deleteAttachments, hasWorkflowEnded } from './listed-runs.js';
import { batchesAfter, batchLength, fillsBatch, longestPage, pauseAfterMs } from './pace.js';
import { removalOfOther } from './other-records.js';
import { noteRevision } from './revision-ages.js';
import {
  ARCHIVE_TIMEOUT_MS,
  measuredMsIn,
  noteExpiry,
  type Cleanup,
  type Records,
  type RetentionContext,
  type RetentionState,
  type Round,
  type ScanContinuation,
} from './state.js';
import { addMarker, noMarkers } from './key-space.js';
import { oldestOf } from './finished-runs.js';

/*
 * A scan reads a group of records page by page, and deletes the ones that have expired. With a dispatcher, finished runs are
 * removed through their index (`trim.ts`), and their scan only has to find dedupe markers.
 */

const OTHER_PREFIXES = Object.freeze([KEYS.ticks, KEYS.expiringKeys, KEYS.schedules, KEYS.rollouts]);
/** Under heavy load, retention tolerates this fraction of excess finished runs before it starts an extra scan. */
const SURPLUS_UNDER_LOAD = 1 / 4;
/** The finished runs themselves are read at least this often, so that a run without an index entry expires too. */
const SCAN_EVERY_MS = 3_600_000;
/** With this many times `retentionCount`, the cluster is busy, and a scan would read mostly runs that must stay. */
const BUSY_FACTOR = 4;
/** Markers expire all the time. For each one in the store, the scan that deletes them comes this much later. */
const SCAN_PAUSE_MS_PER_MARKER = 3;

type RoundStart = Cleanup & Pick<Round, 'of' | 'archive'>;

/** Starts a scan. If one is already running, it continues with the new guard. */
export function scan(context: RetentionContext, state: RetentionState, of: Records, cleanup: Cleanup): void {
  const round = state.rounds.get(of);
  const archive = of === 'executions' && state.options.hasArchive === true ? 'unasked' : 'none';
  if (round === undefined) startRound(context, state, { ...cleanup, of, archive });
  else round.guard = cleanup.guard;
}

/** Completes a cleanup that has gone through the index. The runs themselves are read only if that may find something. */
export function scanIfDue(context: RetentionContext, state: RetentionState, cleanup: Cleanup): void {
  const { options, trim, lastScan } = state;
  const { entries, count } = trim.runs;
  const isBusy = count > BUSY_FACTOR * Math.max(options.retentionCount, DEFAULT_SCHEDULER_OPTIONS.retentionCount);
  // Only a scan deletes markers.
  const hasMarkers = state.markers.count + state.signalKeys.count > 0 || trim.areKeysRefused;
  if ((hasMarkers || !isBusy) && isScanDue(state, cleanup)) return scan(context, state, 'executions', cleanup);
  // Runs beyond the count or size limit are deleted as soon as they are old enough.
  const hasExcess =
    entries.size > 1 &&
    (count - oldestOf(trim.runs)!.count >= options.retentionCount || trim.runs.bytes > options.retentionBytes);
  const oldestExpiryMs = (oldestOf(trim.runs)?.finishedMs ?? Infinity) + options.retentionMs;
  const expiryMs = hasExcess ? cleanup.nowMs : Math.min(oldestExpiryMs, lastScan?.dueMs ?? 0);
  scanFinished(context, state, cleanup.startedMs + expiryMs - cleanup.nowMs);
}

export function resumeScan(context: RetentionContext, state: RetentionState): void {
  const round = state.rounds.get('executions');
  if (round?.archive !== 'asked') return;
  context.cancelTimer('archive');
  round.archive = 'ready';
  proceed(context, state, round);
}

function startRound(context: RetentionContext, state: RetentionState, start: RoundStart): void {
  const { of, guard, nowMs, startedMs } = start;
  const reading = startScan(of === 'others' ? OTHER_PREFIXES : [KEYS.doneRuns]);
  const { retentionMs, retentionLeastMs, dedupeKeyMs, keysEndRuns } = state.options;
  const runsFromMs = Math.max(nowMs - retentionMs, Math.min(state.roomFromMs, nowMs - retentionLeastMs));
  const pace = { pauseEndMs: 0, waitsSinceMs: context.nowMs() };
  const changing = { changes: [], transactionsInFlight: 0, transactionsMax: 1, hasFailed: false };
  const round: Round = {
    of,
    guard,
    nowMs,
    startedMs,
    archive: start.archive,
    expiryMs: Infinity,
    runsFromMs,
    reading,
    scanDueMs: keysEndRuns === true ? nowMs + dedupeKeyMs : Infinity,
    scheduledRollouts: new Set(),
    ...pace,
    ...changing,
    keptRuns: newAgeSample(),
    markers: noMarkers(),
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
  observe(context, { type: 'retention-waits' });
  context.setTimer('archive', ARCHIVE_TIMEOUT_MS, { type: 'archive-ready' });
}

function changeBatch(context: RetentionContext, state: RetentionState, round: Round): void {
  const { of, guard, changes } = round;
  round.transactionsInFlight++;
  // The gossip coordinator does not support nested transactions.
  const flatUpTo = state.options.assigns ? -1 : changes.findIndex(({ kind }) => kind === 'txn');
  const limit = batchLimit(context, batchLength(changes));
  const then = changes.splice(0, Math.min(limit, flatUpTo < 0 ? Infinity : Math.max(flatUpTo, 1)));
  const [inner] = then;
  const noted = round.archive === 'ready' && state.options.assigns ? [put(KEYS.pruned, state.pruned)] : [];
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

export function readPage(context: RetentionContext, { store }: RetentionState, { of, reading }: Round): void {
  if (reading !== undefined) readStore(context, store, nextPage(reading), { kind: 'page', of });
}

/**
 * Finishes a scan. If finished runs still exceed the count or size limit, another scan starts immediately. Under heavy
 * load, the limits may be impossible to meet, because runs younger than `retentionLeastMs` cannot be deleted. To avoid
 * endless scanning, an excess of up to `SURPLUS_UNDER_LOAD` is tolerated.
 */
function endRound(context: RetentionContext, state: RetentionState, round: Round): void {
  const { of, nowMs, keptRuns: runs, markers } = round;
  state.rounds.delete(of);
  const finish = (expiryMs: number): void => scanFinished(context, state, round.startedMs + expiryMs - nowMs);
  if (of !== 'executions') {
    state.signalKeys = markers;
    return finish(round.expiryMs);
  }
  const { retentionCount, retentionBytes, retentionLeastMs } = state.options;
  state.roomFromMs = Math.max(startOfNewest(runs, retentionCount), startWithin(runs, retentionBytes));
  const oldFromMs = nowMs - retentionLeastMs;
  const surplus = shareBefore(runs, Math.min(state.roomFromMs, oldFromMs));
  const isTooMuch = surplus > (state.roomFromMs > oldFromMs ? SURPLUS_UNDER_LOAD : 0);
  if (isTooMuch) return startRound(context, state, round);
  const dueMs = Math.max(round.scanDueMs, nowMs + SCAN_PAUSE_MS_PER_MARKER * markers.count);
  state.lastScan = { guard: round.guard, atMs: nowMs, dueMs };
  state.markers = markers;
  // Runs beyond the count or size limit are deleted as soon as they are old enough.
  if (shareBefore(runs, state.roomFromMs) > 0) return finish(nowMs);
  finish(Math.min(round.expiryMs, dueMs));
}

/** Whether the runs themselves must be read. Another planner may have left records that the index no longer lists. */
function isScanDue({ lastScan, options }: RetentionState, { guard, nowMs }: Cleanup): boolean {
  if (lastScan === null || !plainEqual(lastScan.guard, guard)) return true;
  return nowMs >= lastScan.dueMs || Math.abs(nowMs - lastScan.atMs) >= Math.min(SCAN_EVERY_MS, options.retentionMs);
}

export function scanSettled(
  context: RetentionContext,
  state: RetentionState,
  settled: Settled<ScanContinuation>,
): void {
  const { kind, of } = settled.continuation;
  const round = state.rounds.get(of);
  assert(round !== undefined, 'a round exists while its store requests are in flight');
  if (kind === 'page') return pageSettled(context, state, round, settled);
  round.hasFailed ||= settled.kind === 'failed' || (kind === 'change' && settled.kind === 'lost');
  if (--round.transactionsInFlight > 0) return;
  round.transactionsMax = batchesAfter(context.nowMs() - round.waitsSinceMs);
  if (round.hasFailed) abandonRound(state, of);
  else proceed(context, state, round);
}

/** The scan is still due, so the next cleanup starts it again. */
function abandonRound(state: RetentionState, of: Records): void {
  state.rounds.delete(of);
}

function pageSettled(context: RetentionContext, state: RetentionState, round: Round, settled: Settled): void {
  const { of, reading } = round;
  assert(reading !== undefined && round.transactionsInFlight === 0, 'a round reads pages only between its writes');
  if (settled.kind === 'failed') {
    round.reading = settled.error === 'invalid' ? withoutPages(reading) : undefined;
    return round.reading === undefined ? abandonRound(state, of) : proceed(context, state, round);
  }
  const { entries, rest } = consumePage(reading, settled.results);
  round.reading = rest && { ...rest, size: Math.min(rest.size, longestPage(context.nowMs() - round.waitsSinceMs)) };
  noteRevision(state, settled.revision, context.nowMs());
  const changeOf = of === 'executions' ? changeOfRun : removalOfOther;
  round.changes = round.changes.concat(entries.flatMap((entry) => changeOf(state, round, entry) ?? []));
  round.pauseEndMs = context.nowMs() + pauseAfterMs(entries.length);
  proceed(context, state, round);
}

/** Returns an operation that deletes or shrinks a finished run's record, if it has expired. Unreadable records are kept. */
function changeOfRun(state: RetentionState, round: Round, entry: KeyValue): Operation | undefined {
  const { options } = state;
  const { key } = entry;
  const run = opaqueRunIn(entry)?.value;
  if (run === undefined) return undefined;
  const measuredMs = measuredMsIn(round, state.ages, entry.createRevision);
  if (isRecentReceipt(run, options, round.nowMs, measuredMs)) {
    round.scanDueMs = Math.min(round.scanDueMs, round.nowMs + options.retentionLeastMs);
    return void noteExpiry(round, round.scanDueMs);
  }
  const leftByTimestamp = leftOf(state, round, run);
  const mustWait = leftByTimestamp !== run && isTooRecent(state, round, run, measuredMs);
  const left = mustWait ? run : leftByTimestamp;
  // A run whose removal is delayed stays out of the age sample. It would count as surplus there, and restart the scan.
  if (mustWait) noteExpiry(round, round.nowMs);
  else if (left !== undefined && !isRememberedKey(left))
    addToSample(round.keptRuns, left.finishedMs, retainedBytesOf(left));
  if (left !== undefined)
    noteExpiry(round, isRememberedKey(left) ? forgottenMs(left) : left.finishedMs + options.retentionMs);
  if (left !== undefined && isRememberedKey(left)) addMarker(round.markers, key);
  if (left !== undefined) round.scanDueMs = Math.min(round.scanDueMs, keyEndMsOf(options, left));
  if (left === run) return undefined;
  if (!isRememberedKey(run)) notePruned(state, entry.modRevision, run.finishedMs);
  const packed = left && typeof entry.value === 'string' ? packRun(left) : undefined;
  const change: Operation = left === undefined ? { kind: 'delete', key } : put(key, packed ?? left);
  const attachments = deleteAttachments(endedRunOf(run));
  if (options.assigns && isNeededForUndo(run))
    return ifUnchanged(entry, [change, ...attachments], [hasWorkflowEnded(run.executionId)]);
  if (attachments.length === 0 && state.trim.guard === null) return change;
  // A pass over the index may remove the run meanwhile, and a new run may then take its id.
  return ifUnchanged(entry, [change, ...attachments]);
}

export function notePruned(state: RetentionState, endRevision: number, finishedMs: number): void {
  const { revision, endedMs } = state.pruned;
  state.pruned = { revision: Math.max(revision, endRevision), endedMs: Math.max(endedMs, finishedMs) };
}

/** Whether a run that has expired by its timestamp would be kept if it had ended at `measuredMs`. */
function isTooRecent(state: RetentionState, { nowMs }: Round, run: RunRecord, measuredMs: number): boolean {
  const { retentionMs, retentionLeastMs } = state.options;
  if (keyEndMsOf(state.options, run) < nowMs) return false;
  const keptMs = run.finishedMs < state.roomFromMs ? Math.min(retentionMs, retentionLeastMs) : retentionMs;
  return !isRememberedKey(run) && measuredMs >= nowMs - keptMs;
}

/** Returns what to keep of a run: the whole record, a dedupe marker, or nothing. */
function leftOf(
  { options, clusterVersion }: RetentionState,
  { nowMs, runsFromMs }: Round,
  run: RunRecord,
): RunRecord | undefined {
  if (keyEndMsOf(options, run) < nowMs) return undefined;
  if (isRememberedKey(run) || run.finishedMs >= runsFromMs) return run;
  const markerMs = markerMsOf(run, options);
  if (markerMs === 0) return undefined;
  const key = rememberedKey(run, markerMs, clusterVersion);
  return forgottenMs(key) >= nowMs ? key : undefined;
}

/** When a record is deleted because its dedupe key has expired. */
function keyEndMsOf(options: SchedulerOptions, run: RunRecord): number {
  if (isRememberedKey(run)) return forgottenMs(run);
  const endsWithKey = options.keysEndRuns === true && isToBeRemembered(run.executionId);
  return endsWithKey ? run.finishedMs + keyMsOf(run, options) : Infinity;
}
