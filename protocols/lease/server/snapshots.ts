import type { Context } from '../../../runtime/actor/context.js';
import {
  countEntries,
  freezeEntries,
  imageWithoutEntries,
  readFrozenPage,
  thawEntries,
  type Store,
} from '../../store/index.js';
import type { StoreObservation } from '../../../runtime/observations/lease.js';
import type { ServerMessage } from './server-messages.js';
import { warnIfLarge } from './state-size.js';
import type { LeaseServer } from './state.js';
import type { ServerSnapshot } from './stored.js';

/**
 * Above this many entries, a store takes snapshots less often. It waits until the log is a sizeable fraction of the
 * store's size. Otherwise the store would spend most of its time on snapshots.
 */
const LARGE_ENTRIES = 10_000;
const LOG_BYTES_PER_ENTRY = 100;
/** A log of this size triggers a snapshot even if it has few entries. A character counts as two bytes. */
const LONG_LOG_BYTES = 64 * 1024 * 1024;

const STEP_BYTES = 256 * 1024;
/** The pause between the steps of a background snapshot, which leaves time to serve client requests. */
const PAUSE_MS = 5;

/**
 * Takes a snapshot if the log has grown long enough, so that the log can be truncated. The snapshot is written in the
 * background. It replaces the log only once its entries are durable and their observations have been emitted, because
 * entries in a snapshot are never replayed, so a crash would lose any pending observations.
 */
export function snapshotIfLong(context: Context<ServerMessage>, server: LeaseServer): void {
  if (server.logged === 0 || server.taking !== undefined) return;
  if (!isLong(server) && !context.faultPoint('lease.snapshot-early')) return;
  const { store, lastLsn } = server;
  const logIndex = context.storage.lastIndex();
  freezeEntries(store);
  server.taking = { snapshot: { logIndex, image: imageWithoutEntries(store), pages: [] }, lastLsn };
  scheduleNextStep(context);
  server.logged = 0;
  server.loggedBytes = 0;
}

function isLong(server: LeaseServer): boolean {
  const { logged, loggedBytes, options, store } = server;
  if (loggedBytes >= Math.max(LONG_LOG_BYTES, store.entryBytes)) return true;
  const size = countEntries(store);
  const isWorthwhile = size < LARGE_ENTRIES || loggedBytes >= size * LOG_BYTES_PER_ENTRY;
  return logged >= options.snapshotEvery && isWorthwhile;
}

/**
 * Runs the next step of a background snapshot. If the node crashes before the snapshot is complete, it recovers from
 * the previous snapshot and the log.
 */
export function continueSnapshot(context: Context<ServerMessage>, server: LeaseServer): void {
  const { store, taking } = server;
  if (taking === undefined) return;
  const { snapshot, lastLsn } = taking;
  if (store.frozen !== undefined) {
    if (addPages(store, snapshot.pages)) {
      thawEntries(store);
      context.storage.prepareSnapshot(snapshot);
    }
    return scheduleNextStep(context);
  }
  const progress = context.storage.preparedSnapshot(snapshot);
  if (progress === 'under-way' || context.storage.durableLsn() < lastLsn) return scheduleNextStep(context);
  server.taking = undefined;
  // If the write failed, keep the log until the next snapshot.
  if (progress === 'ready') replaceLog(context, server, snapshot);
}

/** Adds the next pages (chunks of encoded entries) to the snapshot in progress. Returns true if no pages are left. */
function addPages(store: Store, pages: Uint8Array[]): boolean {
  for (let bytes = 0; bytes < STEP_BYTES;) {
    const page = readFrozenPage(store);
    if (page === undefined) return true;
    pages.push(page.bytes);
    bytes += page.bytes.length;
  }
  return false;
}

function scheduleNextStep(context: Context<ServerMessage>): void {
  context.setTimer('snapshot', PAUSE_MS, { type: 'snapshot-due' });
}

function replaceLog(context: Context<ServerMessage>, server: LeaseServer, snapshot: ServerSnapshot): void {
  const { logIndex, image } = snapshot;
  context.storage.snapshot(snapshot);
  context.storage.compact(logIndex);
  const taken: StoreObservation = { type: 'store-snapshot', revision: image.revision, logIndex };
  context.observe(taken);
  warnIfLarge(context, server);
}
