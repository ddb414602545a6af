import type { Operation } from '../../../protocols/coordinator/index.js';
import {
  readStore,
  transact,
  type Completed,
  type Settled,
  type StoreClient,
  type StoreContext,
} from '../../../protocols/recipes/client/client.js';
import { transactTogether } from '../../../protocols/recipes/client/lanes.js';
import type { Context } from '../../../runtime/actor/context.js';
import { assert } from '../../../runtime/assert.js';
import { observe } from '../../observations.js';
import { foundIn, isAbsent, put } from '../../store/operations.js';
import { consumePage, nextPage, startScan, type Reading } from '../../store/pages.js';
import { claimedRuns } from './claimed-runs.js';
import type { Migration, ScanMemory } from './migration.js';
import { rateBaseline } from './rate-baseline.js';
import { unlistedRuns } from './unlisted-runs.js';

/*
 * Runs the migrations whose markers are absent, in order. A migration scans its prefixes page by page, and converts the
 * old records of each page. If any conversion did not commit, it scans again. Otherwise it writes its marker. Only the
 * store holds progress, so after a crash a member simply starts again.
 */

const MIGRATIONS: readonly Migration[] = Object.freeze([claimedRuns, unlistedRuns, rateBaseline]);
/** The pause before a failed request or an incomplete scan is repeated. */
const RETRY_MS = 500;

type MigrationContext = StoreContext & Pick<Context<{ readonly type: 'migrate-now' }>, 'setTimer'>;

export type MigrationContinuation = { readonly kind: 'read-markers' | 'read-page' | 'convert' | 'write-marker' };

interface Scan {
  /** Undefined once the last page has been read. */
  reading: Reading | undefined;
  /** Null before the first page. */
  memory: ScanMemory | null;
  writesInFlight: number;
  converted: number;
  /** The number of conversions that did not commit. */
  left: number;
}

export interface Migrating {
  readonly store: StoreClient;
  /** The store's cluster version, as last seen. */
  storedVersion: number;
  /** The markers of the unfinished migrations, or null until they have been read. */
  missingMarkers: string[] | null;
  /** The scan of the first unfinished migration. */
  scan: Scan | null;
}

export function isMigrated({ missingMarkers }: Migrating): boolean {
  return missingMarkers?.length === 0;
}

/** Sends the next request. Call it once to start, and for each `migrate-now`. */
export function migrate(context: MigrationContext, state: Migrating): void {
  const { store } = state;
  if (state.missingMarkers === null) {
    const reads = MIGRATIONS.map(({ marker }): Operation => ({ kind: 'get', key: marker }));
    return readStore(context, store, reads, { kind: 'read-markers' });
  }
  if (isMigrated(state)) return;
  const migration = currentMigration(state);
  const scan = (state.scan ??= newScan(migration));
  if (scan.reading !== undefined) return readStore(context, store, nextPage(scan.reading), { kind: 'read-page' });
  const { converted, left } = scan;
  if (converted + left > 0) observe(context, { type: 'records-migrated', migration: migration.name, converted, left });
  if (scan.left > 0) {
    state.scan = null;
    return retryLater(context);
  }
  const write = migration.putMarker?.(context) ?? put(migration.marker, {});
  transact(
    context,
    store,
    { compare: [isAbsent(migration.marker)], then: [write], else: [] },
    { kind: 'write-marker' },
  );
}

export function migrationSettled(
  context: MigrationContext,
  state: Migrating,
  settled: Settled<MigrationContinuation>,
): void {
  const { kind } = settled.continuation;
  if (kind === 'convert') {
    const scan = currentScan(state);
    scan[settled.kind === 'done' ? 'converted' : 'left']++;
    if (--scan.writesInFlight === 0) migrate(context, state);
  } else if (settled.kind === 'failed') {
    retryLater(context);
  } else if (kind === 'write-marker') {
    state.missingMarkers?.shift();
    state.scan = null;
    migrate(context, state);
  } else if (kind === 'read-markers') {
    const found = settled.results.map(foundIn);
    state.missingMarkers = MIGRATIONS.filter((_, index) => found[index] === undefined).map(({ marker }) => marker);
    migrate(context, state);
  } else convertPage(context, state, settled);
}

function convertPage(context: MigrationContext, state: Migrating, { results, revision }: Completed): void {
  const migration = currentMigration(state);
  const scan = currentScan(state);
  assert(scan.reading !== undefined, 'a scan that has ended reads no page');
  const { entries, rest } = consumePage(scan.reading, results);
  scan.reading = rest;
  scan.memory ??= { firstRevision: revision, runIds: new Set() };
  for (const entry of entries) {
    const conversion = migration.convert?.(context, entry, scan.memory, state.storedVersion);
    if (conversion === undefined) continue;
    scan.writesInFlight++;
    transactTogether(context, state.store, 'migration', conversion, { kind: 'convert' });
  }
  // A local store responds immediately. The timer lets the node do other work between two pages.
  if (scan.writesInFlight === 0) context.setTimer('migrate', rest === undefined ? 0 : 1, { type: 'migrate-now' });
}

function newScan({ prefixes }: Migration): Scan {
  const reading = prefixes.length === 0 ? undefined : startScan(prefixes);
  return { reading, memory: null, writesInFlight: 0, converted: 0, left: 0 };
}

function retryLater(context: MigrationContext): void {
  context.setTimer('migrate', RETRY_MS, { type: 'migrate-now' });
}

function currentMigration({ missingMarkers }: Migrating): Migration {
  const migration = MIGRATIONS.find(({ marker }) => marker === missingMarkers?.[0]);
  assert(migration !== undefined, 'only an unfinished migration sends requests');
  return migration;
}

function currentScan({ scan }: Migrating): Scan {
  assert(scan !== null, 'a scan exists while its requests are in flight');
  return scan;
}
