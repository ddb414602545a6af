import type { KeyValue, Operation, OperationResult } from '../../protocols/coordinator/index.js';
import { readStore, transact, type Outcome } from '../../protocols/recipes/client/client.js';
import { isLaneFree, transactTogether } from '../../protocols/recipes/client/lanes.js';
import { clusterMs } from '../clock/cluster-time-user.js';
import { workerLost } from '../model/execution/execution.js';
import { lostAttemptOf, observed, type LostAttempt } from '../observations.js';
import { LOOKUPS_PER_BATCH } from '../store/find-execution.js';
import { claimKey, KEYS } from '../store/keys.js';
import { foundIn, isAbsent, put } from '../store/operations.js';
import { startScan, nextPage, consumePage, type Reading } from '../store/pages.js';
import { placeClaimable, placeIn } from '../store/places.js';
import { decodeExecution } from '../store/stored-execution.js';
import type { LeaderWith } from './base-state.js';
import type { DispatcherContext, MigrationReadContinuation } from './messages.js';
import { listingEnd } from '../upgrade/cluster-version.js';

/*
 * The one-time migration to a cluster with a dispatcher. Before the upgrade, open runs are stored under their ids and
 * workers claim them. The dispatcher scans these runs in the background and moves them to the new key layout. A pending
 * run is moved immediately. A running run is moved once its worker has reported a result or is gone. No new run can
 * appear in the old layout, because every such write is conditional on the old cluster version. So once a scan finds
 * nothing, the migration is complete and the dispatcher writes a permanent marker.
 */

export interface Migration {
  /** The number of migration reads that have completed since this dispatcher became leader. */
  sequence: number;
  reading: Reading;
  found: number;
  /** The keys of the runs that the current scan found but could not migrate yet. */
  held: string[];
  /** If only running runs still need migrating, these are their keys. The dispatcher polls them instead of scanning. */
  awaited: readonly string[];
}

type State = LeaderWith<{ readonly migration: Migration }> & { isMigrated: boolean };

/** The delay between two migration scans, and between two polls of a run that is still running. */
const POLL_MS = 500;
/** While the previous page is still being written, the migration waits this long before it reads the next page. */
const WRITING_MS = 5;

export function newMigration(): Migration {
  return { sequence: 0, reading: newScan(), found: 0, held: [], awaited: [] };
}

function newScan(): Reading {
  return startScan([KEYS.openExecutions]);
}

/** Reads the next page of the migration scan, or polls a few of the runs that could not be migrated yet. */
export function continueMigration(context: DispatcherContext, { store, options, leadership, isMigrated }: State): void {
  if (isMigrated) return;
  if (!isLaneFree(store, 'place')) return continueIn(context, WRITING_MS);
  // Retry if the read gets no response.
  continueIn(context, options.store.giveUpMs);
  const { sequence, awaited, reading } = leadership.migration;
  const read = (of: MigrationReadContinuation['of'], operations: readonly Operation[]): void =>
    readStore(context, store, operations, { kind: 'read-migration', of, sequence });
  const get = (key: string): Operation => ({ kind: 'get', key });
  // etcd counts all keys in a range regardless of the limit, so avoid range reads where possible.
  if (sequence === 0) read('marker', [get(KEYS.allAssigned)]);
  else if (awaited.length > 0) read('awaited', awaited.slice(0, LOOKUPS_PER_BATCH).map(get));
  else read('page', nextPage(reading));
}

/** Ignores duplicate responses, because a repeated last page would look like a complete scan that found nothing. */
export function migrationRead(
  context: DispatcherContext,
  state: State,
  { of, sequence }: MigrationReadContinuation,
  settled: Outcome,
): void {
  const { migration } = state.leadership;
  if (settled.kind === 'failed' || sequence !== migration.sequence) return;
  migration.sequence++;
  if (of === 'page') return takePage(context, state, settled.results);
  const entries = settled.results.flatMap((result) => foundIn(result) ?? []);
  if (of === 'awaited') return takeAwaited(context, state, entries.filter(isClaimable));
  state.isMigrated = entries.length > 0;
  continueMigration(context, state);
}

/** Migrates the runs of one page and schedules the next read. */
function takePage(context: DispatcherContext, state: State, page: readonly OperationResult[]): void {
  const { migration, guard } = state.leadership;
  const { entries, rest } = consumePage(migration.reading, page);
  for (const entry of entries.filter(isClaimable)) {
    migration.found++;
    if (!migrateRun(context, state, entry)) migration.held.push(entry.key);
  }
  migration.reading = rest ?? newScan();
  if (rest !== undefined) return continueIn(context, 1);
  if (migration.found === 0) {
    const marker = { compare: [guard], then: [put(KEYS.allAssigned, {})], else: [] };
    return transact(context, state.store, marker, { kind: 'end-migration' });
  }
  // An attempt can take hours and a scan reads every open run, so poll only the remaining keys.
  migration.awaited = migration.held.length === migration.found ? migration.held : [];
  migration.found = 0;
  migration.held = [];
  continueIn(context, POLL_MS);
}

/** Handles a poll of unmigrated runs. If a run is still in the old key layout, its key goes to the end of `awaited`. */
function takeAwaited(context: DispatcherContext, state: State, left: readonly KeyValue[]): void {
  const { migration } = state.leadership;
  for (const entry of left) migrateRun(context, state, entry);
  migration.awaited = [...migration.awaited.slice(LOOKUPS_PER_BATCH), ...left.map(({ key }) => key)];
  continueIn(context, Math.ceil((POLL_MS * left.length) / Math.max(1, migration.awaited.length)));
}

function continueIn(context: DispatcherContext, delayMs: number): void {
  context.setTimer('place', delayMs, { type: 'place-next' });
}

function isClaimable(entry: KeyValue): boolean {
  return placeIn(entry) === undefined;
}

/**
 * Returns whether the run is certain to be migrated. A running run is migrated only if its worker is gone. A corrupt
 * record is never migrated.
 */
function migrateRun(context: DispatcherContext, state: State, entry: KeyValue): boolean {
  const { guard } = state.leadership;
  const before = decodeExecution(entry);
  if (before === undefined) return false;
  const { value } = before;
  const isWaiting = value.state === 'PENDING';
  const after = isWaiting ? value : workerLost(value, clusterMs(context, state), context.random('retry-jitter'));
  const compare = isWaiting ? [guard] : [guard, isAbsent(claimKey(value.executionId))];
  const transaction = listingEnd(state.store, after, placeClaimable(before, entry.version, after, compare));
  const lost = isWaiting ? {} : { lost: lostAttemptOf(after) };
  transactTogether(context, state.store, 'place', transaction, { kind: 'migrate-run', ...lost });
  return isWaiting;
}

/** Handles the result of migrating a run. `lost` is set if the write also ended an attempt whose worker is gone. */
export function runMigrated(context: DispatcherContext, state: State, settled: Outcome, lost?: LostAttempt): void {
  if (settled.kind !== 'done' || lost === undefined) return;
  context.observe(observed.executionTakenBack(state.leadership.token, settled.revision, lost));
}

export function migrationEnded(state: State, settled: Outcome): void {
  if (settled.kind === 'done') state.isMigrated = true;
}
