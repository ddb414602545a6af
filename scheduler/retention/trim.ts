import {
  type Compare,
  type KeyValue,
  type Operation,
  type OperationResult,
  type StoreUsage,
} from '../../protocols/coordinator/index.js';
import { batchLimit, readStore, transact, type Settled } from '../../protocols/recipes/client/client.js';
import {
  closeMirror,
  entriesOf,
  isFilled,
  openMirror,
  suspendResync,
  type Change,
} from '../../protocols/recipes/client/mirror.js';
import { assert } from '../../runtime/assert.js';
import { clusterMs } from '../clock/cluster-time-user.js';
import { observe } from '../observations.js';
import { endedRunsIn, prunedRunsIn } from '../store/ended-runs.js';
import { doneKey, finishedMsOf, KEYS } from '../store/keys.js';
import { foundIn, put } from '../store/operations.js';
import { applyChange, noFinishedRuns } from './finished-runs.js';
import { addMarker, areKeysFull, keyShortageOf, writeKeysFull } from './key-space.js';
import { isReplaced, operationsOf } from './listed-runs.js';
import { BATCH_OPERATIONS, batchesAfter } from './pace.js';
import { noteRevision, noteWrite, writtenMsOf } from './revision-ages.js';
import { notePruned, scanIfDue } from './scan.js';
import { bytesToFree, canOffload, hasExcess, isUsageStale, selectRemovals, type Removal } from './selection.js';
import {
  ARCHIVE_TIMEOUT_MS,
  INDEX_MIRROR,
  type Pass,
  type RetentionContext,
  type RetentionState,
  type Trim,
  type TrimContinuation,
} from './state.js';
import { plainEqual } from '../../protocols/store/index.js';
import { LEVELS } from '../model/limits.js';
import { FOR_RUNS } from './requests.js';

/*
 * The leader watches the index of finished runs, and removes runs at the rate at which they finish. A pass measures the
 * store, selects the oldest entries, lets the archive read their runs, and removes them in small transactions.
 */

const RESYNC_MS = 3_600_000;
const PASS_TIMER = 'trim';
const ARCHIVE_TIMER = 'trim-archive';
/** The pause after a pass that removed runs, and after one that did not. */
const BUSY_PAUSE_MS = 50;
const IDLE_PAUSE_MS = 1_000;
/** While submissions wait for room, the archive gets only this long. */
const URGENT_ARCHIVE_TIMEOUT_MS = 3_000;
/** The records of one read fit in a message. */
const READ_BYTES = 2 * 1024 * 1024;

export function newTrim(): Trim {
  const archive = { archivedRevision: 0, isArchiveBehind: false };
  return {
    guard: null,
    runs: noFinishedRuns(),
    pass: null,
    cleanup: null,
    servedRevision: 0,
    areKeysRefused: false,
    ...archive,
  };
}

export function followIndex(context: RetentionContext, state: RetentionState, guard: Compare): void {
  state.trim.guard = guard;
  if (state.store.mirrors.has(INDEX_MIRROR)) startPass(context, state);
  else openMirror(context, state.store, INDEX_MIRROR, KEYS.ended, { resyncMs: RESYNC_MS });
}

export function indexChanged(context: RetentionContext, state: RetentionState, changes: readonly Change[]): void {
  const { pass, runs } = state.trim;
  for (const change of changes) applyChange(runs, change);
  noteWrite(state, runs.newestRevision, context.nowMs());
  if (pass === null) planPass(context, state, BUSY_PAUSE_MS, true);
  else if (pass.awaitedRevision > 0 && changes.some(isNewRequest)) limitArchiveWait(context, state, pass);
}

/**
 * Returns the revision of the open request for room, or 0. The watch can still show a request that a pass has deleted.
 * Serving that request again would never end on a local store, which responds before its watch can advance.
 */
function openRequestRevision({ store, trim }: RetentionState): number {
  const revision = entriesOf(store, INDEX_MIRROR).get(KEYS.spaceWanted)?.modRevision ?? 0;
  return revision === trim.servedRevision ? 0 : revision;
}

function isSpaceWanted(state: RetentionState): boolean {
  return openRequestRevision(state) > 0;
}

function isNewRequest({ key, before, after }: Change): boolean {
  return key === KEYS.spaceWanted && after !== undefined && before?.value !== after.value;
}

function areRunsWaiting({ store }: RetentionState): boolean {
  return entriesOf(store, INDEX_MIRROR).get(KEYS.spaceWanted)?.value === FOR_RUNS;
}

/** While open runs wait for room, finished runs may take only the space below the level at which runs start. */
function usageOf(state: RetentionState): StoreUsage | null {
  const { usage } = state.store;
  return usage !== null && areRunsWaiting(state) ? { ...usage, maxBytes: LEVELS.start * usage.maxBytes } : usage;
}

function planPass(context: RetentionContext, state: RetentionState, pauseMs: number, triesArchive: boolean): void {
  const { options, store, trim } = state;
  if (trim.cleanup !== null || isSpaceWanted(state) || isUsageStale(trim.runs, store.usage))
    return startPass(context, state);
  const isWanted =
    hasExcess(trim.runs, options, store.usage) || (triesArchive && canOffload(trim.runs, options, store.usage));
  if (isWanted && !context.hasTimer(PASS_TIMER)) context.setTimer(PASS_TIMER, pauseMs, { type: 'trim-now' });
}

export function startPass(context: RetentionContext, { store, trim, epochMs }: RetentionState): void {
  if (trim.pass !== null || !isFilled(store, INDEX_MIRROR)) return;
  if (epochMs === null) return context.setTimer(PASS_TIMER, IDLE_PAUSE_MS, { type: 'trim-now' });
  context.cancelTimer(PASS_TIMER);
  const progress = { removals: [], awaitedRevision: 0, batchesInFlight: 0, sentMs: null, hasFailed: false };
  trim.pass = { guard: trim.guard!, cleanup: trim.cleanup, makesRoom: false, requestRevision: 0, ...progress };
  trim.cleanup = null;
  trim.runs.addedBytes = 0;
  // The response to any read has the store's usage.
  const reads = [KEYS.pruned, KEYS.keysFull].map((key): Operation => ({ kind: 'get', key }));
  readStore(context, store, reads, { kind: 'usage' });
}

/** Call when a scan has ended. A pass then starts or stops refusing new dedupe keys, if that is due. */
export function markersCounted(context: RetentionContext, state: RetentionState): void {
  const { trim } = state;
  const shortage = keyShortageOf(state, state.store.usage);
  if (trim.guard !== null && areKeysFull(shortage) !== trim.areKeysRefused) startPass(context, state);
}

/** Warns of a shortage of space for dedupe keys, and returns the write that brings `keysFull` up to date. */
function reviewKeySpace(context: RetentionContext, state: RetentionState, pass: Pass): Operation | undefined {
  const isCounted = plainEqual(state.lastScan?.guard ?? null, pass.guard);
  const shortage = keyShortageOf(state, state.store.usage);
  const isChanged = isCounted && areKeysFull(shortage) !== state.trim.areKeysRefused;
  if (isCounted && shortage !== undefined && (isChanged || pass.cleanup !== null))
    observe(context, { type: 'dedupe-keys-high', ...shortage });
  return isChanged ? writeKeysFull(shortage) : undefined;
}

export function trimSettled(
  context: RetentionContext,
  state: RetentionState,
  settled: Settled<TrimContinuation>,
): void {
  const { continuation } = settled;
  const { trim } = state;
  const { pass } = trim;
  assert(pass !== null, 'a pass exists while its store requests are in flight');
  if (settled.kind === 'lost' && plainEqual(trim.guard, pass.guard)) trim.guard = null;
  pass.hasFailed ||= settled.kind !== 'done';
  if (settled.kind === 'done') noteRevision(state, settled.revision, context.nowMs());
  if (continuation.kind === 'usage')
    return settled.kind === 'done' ? select(context, state, pass, settled.results) : endPass(context, state, pass);
  if (continuation.kind === 'runs' && settled.kind === 'done')
    return write(context, state, pass, continuation.batch, settled.results);
  if (--pass.batchesInFlight === 0) proceed(context, state, pass);
}

function select(
  context: RetentionContext,
  state: RetentionState,
  pass: Pass,
  [read, keysFull]: readonly OperationResult[],
): void {
  // An earlier leader may have replaced newer runs than this pass removes.
  const pruned = prunedRunsIn(read && foundIn(read));
  if (pruned !== undefined) notePruned(state, pruned.revision, pruned.endedMs);
  const { options, trim } = state;
  const nowMs = clusterMs(context, state);
  const expiredMs = pass.cleanup === null ? 0 : pass.cleanup.nowMs - options.retentionMs;
  trim.areKeysRefused = keysFull !== undefined && foundIn(keysFull) !== undefined;
  pass.keysChange = reviewKeySpace(context, state, pass);
  pass.requestRevision = openRequestRevision(state);
  pass.makesRoom = pass.requestRevision > 0;
  const measuredMsOf = (entry: KeyValue): number =>
    nowMs + writtenMsOf(state.ages, entry.createRevision) - context.nowMs();
  pass.removals = selectRemovals(trim.runs, options, usageOf(state), { nowMs, expiredMs }, measuredMsOf).reverse();
  trim.runs.addedCount = 0;
  const needsArchive =
    options.hasArchive === true && pass.removals.some(({ entry }) => entry.createRevision > trim.archivedRevision);
  if (!needsArchive) return proceed(context, state, pass);
  pass.awaitedRevision = trim.runs.newestRevision;
  observe(context, { type: 'retention-waits', revision: pass.awaitedRevision });
  limitArchiveWait(context, state, pass);
}

/** Space for new work matters more than a complete archive, which reports the runs that it has missed. */
function limitArchiveWait(context: RetentionContext, state: RetentionState, { awaitedRevision: revision }: Pass): void {
  const urgentMs = state.trim.isArchiveBehind ? 0 : URGENT_ARCHIVE_TIMEOUT_MS;
  // Accepted runs can wait for an archive that is only slow.
  const isUrgent = isSpaceWanted(state) && (!areRunsWaiting(state) || state.trim.isArchiveBehind);
  context.setTimer(ARCHIVE_TIMER, isUrgent ? urgentMs : ARCHIVE_TIMEOUT_MS, {
    type: 'archive-ready',
    revision,
  });
}

export function archiveResponded(
  context: RetentionContext,
  state: RetentionState,
  revision: number,
  isArchived: boolean,
): void {
  const { trim } = state;
  const { pass } = trim;
  trim.isArchiveBehind = !isArchived;
  if (isArchived) trim.archivedRevision = Math.max(trim.archivedRevision, revision);
  if (pass?.awaitedRevision !== revision) return;
  context.cancelTimer(ARCHIVE_TIMER);
  pass.awaitedRevision = 0;
  if (!isArchived) pass.removals = pass.removals.filter(({ action }) => action !== 'offload');
  proceed(context, state, pass);
}

/** Sends the next batches. The longer the previous ones took, the more are sent together. */
function proceed(context: RetentionContext, state: RetentionState, pass: Pass): void {
  const { removals, sentMs, keysChange } = pass;
  if (keysChange !== undefined) {
    pass.keysChange = undefined;
    state.trim.areKeysRefused = keysChange.kind === 'put';
    pass.batchesInFlight++;
    return commit(context, state, pass, [keysChange]);
  }
  if (pass.hasFailed || (removals.length === 0 && !pass.makesRoom)) return endPass(context, state, pass);
  if (removals.length === 0) {
    pass.makesRoom = false;
    pass.batchesInFlight++;
    return commit(context, state, pass, [{ kind: 'delete', key: KEYS.spaceWanted }]);
  }
  const batchesMax = sentMs === null ? 1 : batchesAfter(context.nowMs() - sentMs);
  if (sentMs === null && dropsHistory(state, removals)) observe(context, { type: 'history-dropped' });
  pass.sentMs = context.nowMs();
  while (removals.length > 0 && pass.batchesInFlight < batchesMax) sendBatch(context, state, pass);
}

function dropsHistory(state: RetentionState, removals: readonly Removal[]): boolean {
  const { trim } = state;
  const isUnarchived = ({ entry }: Removal): boolean => entry.createRevision > trim.archivedRevision;
  return bytesToFree(trim.runs, usageOf(state)) > 0 && removals.some(isUnarchived);
}

function sendBatch(context: RetentionContext, state: RetentionState, pass: Pass): void {
  const [batch, reads]: [Removal[], Operation[]] = [[], []];
  const ids = new Set<string>();
  const limit = batchLimit(context, BATCH_OPERATIONS);
  for (let operations = 0, bytes = 0; pass.removals.length > 0 && operations < limit && bytes < READ_BYTES;) {
    const removal = pass.removals.at(-1)!;
    const runs = endedRunsIn(removal.entry);
    // Two entries can list the same id, and a transaction cannot write a key twice.
    if (runs.some(({ executionId }) => ids.has(executionId))) break;
    for (const { executionId } of runs) ids.add(executionId);
    batch.push(pass.removals.pop()!);
    operations += 2 + runs.length;
    for (const run of runs.filter((one) => isReplaced(removal, one))) {
      reads.push({ kind: 'get', key: doneKey(run.executionId) });
      bytes += run.bytes;
    }
  }
  pass.batchesInFlight++;
  if (reads.length === 0) write(context, state, pass, batch, []);
  else readStore(context, state.store, reads, { kind: 'runs', batch });
}

function write(
  context: RetentionContext,
  state: RetentionState,
  pass: Pass,
  batch: readonly Removal[],
  results: readonly OperationResult[],
): void {
  const records = new Map(results.flatMap((result) => foundIn(result) ?? []).map((record) => [record.key, record]));
  const nowMs = clusterMs(context, state);
  const then = batch.flatMap((removal) => operationsOf(removal, records, state, nowMs));
  for (const removal of batch) if (removal.action === 'mark') noteMarkers(state, removal, records);
  for (const { entry } of batch) notePruned(state, entry.createRevision, finishedMsOf(entry.key));
  commit(context, state, pass, state.options.hasArchive === true ? [...then, put(KEYS.pruned, state.pruned)] : then);
}

/** Counts the markers that a removal leaves. The next scan corrects the estimate, and must come when they expire. */
function noteMarkers(state: RetentionState, { entry }: Removal, records: ReadonlyMap<string, KeyValue>): void {
  const { options, lastScan, rounds } = state;
  const round = rounds.get('executions');
  const dueMs = finishedMsOf(entry.key) + options.dedupeKeyMs;
  if (lastScan !== null) lastScan.dueMs = Math.min(lastScan.dueMs, dueMs);
  if (round !== undefined) round.scanDueMs = Math.min(round.scanDueMs, dueMs);
  for (const { executionId } of endedRunsIn(entry)) {
    const key = doneKey(executionId);
    if (!records.has(key)) continue;
    addMarker(state.markers, key);
    if (round !== undefined) addMarker(round.markers, key);
  }
}

function commit(
  context: RetentionContext,
  { store }: RetentionState,
  { guard }: Pass,
  then: readonly Operation[],
): void {
  transact(context, store, { compare: [guard], then, else: [] }, { kind: 'trimmed' });
}

function endPass(context: RetentionContext, state: RetentionState, pass: Pass): void {
  const { trim } = state;
  const { cleanup, hasFailed, sentMs, requestRevision } = pass;
  trim.pass = null;
  if (trim.guard === null) {
    trim.runs = noFinishedRuns();
    return closeMirror(context, state.store, INDEX_MIRROR);
  }
  if (hasFailed) return context.setTimer(PASS_TIMER, IDLE_PAUSE_MS, { type: 'trim-now' });
  if (requestRevision > 0) trim.servedRevision = requestRevision;
  suspendResync(context, state.store, INDEX_MIRROR);
  if (cleanup !== null) scanIfDue(context, state, cleanup);
  planPass(context, state, sentMs === null ? IDLE_PAUSE_MS : BUSY_PAUSE_MS, !trim.isArchiveBehind);
}
