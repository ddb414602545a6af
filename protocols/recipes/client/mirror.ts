import { renewed } from '../../../runtime/collections/short-lived-map.js';
import { addKey, removeKey } from '../../store/index.js';
import type { CoordinatorError, KeyValue, WatchEvent } from '../../coordinator/index.js';
import {
  batchLimit,
  askCoordinator,
  sendToCoordinator,
  type Mirror,
  type MirrorReading,
  type StoreClient,
  type StoreContext,
} from './client.js';
import { dropLast, holdUpTo, isBehindFirst, isEnough, isRunningLow, noFirstKeys } from './first-keys.js';
import { FIRST_PAGE, nextPageSize, shorterPage, totalSizeBytes } from './page-size.js';
import { addPage, startReading, newestOf, newestSeen, noteEvents, pageOf } from './reading.js';

/** A change to one key, as seen by a watch cache. Changes are reported in revision order. */
export interface Change {
  readonly key: string;
  readonly before: KeyValue | undefined;
  readonly after: KeyValue | undefined;
}

export interface MirrorOptions {
  readonly resyncMs?: number;
  /**
   * The maximum number of keys that the actor expects. The cache loads one key more than this, so the actor can detect
   * that there are too many. Default 0 (no limit).
   */
  readonly keysMax?: number;
  /**
   * Caches only the first keys under the prefix: this many, or up to twice as many. See `first-keys.ts`. By default all
   * keys are cached.
   */
  readonly firstKeys?: number;
  /**
   * Loads all keys in one request, which gives a consistent snapshot. By default they are loaded in pages, which can be
   * from different revisions.
   */
  readonly isWhole?: boolean;
}

/**
 * After loading this many keys, the client pauses between pages. A store on the same node responds immediately, so
 * without the pause the node would be busy until the last page and could not even renew its leases.
 */
const KEYS_WITHOUT_PAUSE = 2_048;
const PAUSE_MS = 1;

/** Opens a watch cache (mirror) of the keys under `prefix`. `name` identifies the cache within the actor. */
export function openMirror(
  context: StoreContext,
  client: StoreClient,
  name: string,
  prefix: string,
  { resyncMs = client.options.resyncMs, keysMax = 0, firstKeys, isWhole = false }: MirrorOptions = {},
): void {
  const entries = new Map<string, KeyValue>();
  const mirror: Mirror = {
    name,
    prefix,
    entries,
    revision: 0,
    pages: [],
    isFilled: false,
    watchId: '',
    resyncMs,
    limit: firstKeys ?? (keysMax === 0 ? 0 : keysMax + 1),
    first: firstKeys === undefined ? undefined : noFirstKeys(),
    pageSize: isWhole ? 0 : FIRST_PAGE,
    reading: undefined,
    epoch: 0,
    isAsleep: false,
  };
  client.mirrors.set(name, mirror);
  readMirror(context, client, mirror);
}

export function closeMirror(context: StoreContext, client: StoreClient, name: string): void {
  const mirror = client.mirrors.get(name);
  if (mirror === undefined) return;
  endWatch(context, mirror);
  context.cancelTimer(`mirror/${name}`);
  client.mirrors.delete(name);
}

/** True once the watch cache has finished its first load from the store. */
export function isFilled(client: StoreClient, name: string): boolean {
  return client.mirrors.get(name)?.isFilled === true;
}

export function entriesOf(client: StoreClient, name: string): ReadonlyMap<string, KeyValue> {
  return client.mirrors.get(name)?.entries ?? new Map<string, KeyValue>();
}

/** Reloads the watch cache page by page. Each response carries the tag `{ store: 'mirror', mirror, epoch }`. */
export function readMirror(context: StoreContext, client: StoreClient, mirror: Mirror): void {
  mirror.reading = startReading(mirror);
  readOn(context, client, mirror);
}

/** Requests the next page of the load in progress, or starts a new load. */
export function readOn(context: StoreContext, client: StoreClient, mirror: Mirror): void {
  const { prefix, limit, pageSize, reading = startReading(mirror) } = mirror;
  mirror.reading = reading;
  mirror.epoch = ++client.epochs;
  const from = reading.pages.at(-1)?.endKey;
  // Watch events can add keys during a load, so the cache may already have reached `limit`. Request at least one key
  // anyway, because the store treats a limit of 0 as unlimited.
  const left = limit === 0 ? Infinity : Math.max(1, limit - reading.found.size);
  const asked = pageSize === 0 ? limit : batchLimit(context, Math.min(pageSize, left), 'store.shrink-page');
  askCoordinator(
    context,
    { type: 'read', operations: [{ kind: 'range', prefix, limit: asked, ...(from === undefined ? {} : { from }) }] },
    client.options.askTimeoutMs,
    { store: 'mirror', mirror: mirror.name, epoch: mirror.epoch },
  );
  if (client.maySleep !== true) return scheduleResync(context, client, mirror, mirror.resyncMs);
  context.cancelTimer(`mirror/${mirror.name}`);
  mirror.isAsleep = true;
}

/** Cancels the reload that was scheduled before the client was allowed to sleep. */
export function suspendResync(context: StoreContext, client: StoreClient, name: string): void {
  const mirror = client.mirrors.get(name);
  if (client.maySleep !== true || mirror === undefined || mirror.reading !== undefined || mirror.watchId === '') return;
  context.cancelTimer(`mirror/${name}`);
  mirror.isAsleep = true;
}

/** Resumes the periodic reloads that were suspended while the client slept. */
export function wakeMirrors(context: StoreContext, client: StoreClient): void {
  for (const mirror of client.mirrors.values()) {
    if (mirror.isAsleep === true) scheduleResync(context, client, mirror, mirror.resyncMs);
  }
}

/**
 * Handles one page of keys read from the store. After the last page, returns the differences from the cache's previous
 * contents. `more` is true if further keys follow the page.
 */
export function mirrorRead(
  context: StoreContext,
  client: StoreClient,
  mirror: Mirror,
  revision: number,
  found: readonly KeyValue[],
  more = false,
): readonly Change[] {
  const { reading = startReading(mirror) } = mirror;
  // The cache has already seen newer data, so discard this page. Normally the page is requested again. If it was the
  // first page of a periodic reload, the reload is skipped instead.
  if (revision < newestSeen(mirror, reading)) {
    const hasGapBehindWatch = reading.isCatchingUp && mirror.watchId !== '';
    if (reading.pages.length > 0 || hasGapBehindWatch) readOn(context, client, mirror);
    else mirror.reading = undefined;
    return [];
  }
  const bytes = more ? totalSizeBytes(found) : 0;
  addPage(reading, revision, found, bytes, more);
  if (more && mirror.pageSize > 0) {
    mirror.pageSize = nextPageSize(mirror.pageSize, found.length, bytes);
    if (!isEnough(mirror, reading)) {
      mirror.reading = reading;
      if (mirror.watchId === '') startWatch(context, client, mirror, revision);
      if (reading.found.size < KEYS_WITHOUT_PAUSE) readOn(context, client, mirror);
      else readOnIn(context, mirror, PAUSE_MS);
      return [];
    }
  }
  mirror.reading = undefined;
  return endReading(context, client, mirror, reading);
}

function endReading(
  context: StoreContext,
  client: StoreClient,
  mirror: Mirror,
  reading: MirrorReading,
): readonly Change[] {
  const endKey = reading.pages.at(-1)?.endKey ?? '';
  if (mirror.first !== undefined) holdUpTo(mirror, mirror.first, endKey, reading.found.size);
  const changes = differences(mirror.entries, reading.found);
  for (const change of changes) apply(mirror, change);
  mirror.revision = Math.max(mirror.revision, reading.revision);
  mirror.pages = reading.pages;
  mirror.isFilled = true;
  if (mirror.watchId === '') startWatch(context, client, mirror, mirror.revision);
  return changes;
}

/**
 * Handles a page request that timed out or was refused. Retries after `retryMs` if the cache has no watch, has missed
 * changes or is running out of keys. Otherwise the load is abandoned until the next periodic reload.
 */
export function pageFailed(context: StoreContext, client: StoreClient, mirror: Mirror, error: CoordinatorError): void {
  const { reading } = mirror;
  if (error === 'invalid' && reading !== undefined && reading.pages.length > 0) {
    // The coordinator does not support pagination (gossip reads a local copy), so load everything in one request.
    mirror.pageSize = 0;
    return readMirror(context, client, mirror);
  }
  mirror.pageSize = mirror.pageSize === 0 ? 0 : shorterPage(mirror.pageSize);
  const isNeeded = mirror.watchId === '' || reading?.isCatchingUp === true || isRunningLow(mirror);
  if (isNeeded) scheduleResync(context, client, mirror, client.options.retryMs);
  else mirror.reading = undefined;
}

/**
 * Applies events from the active watch to the cache and returns the changes. The loaded data can be newer than the
 * watch, so events that the data already includes are skipped. Applying those events could restore deleted keys.
 */
export function mirrorEvents(mirror: Mirror, revision: number, events: readonly WatchEvent[]): readonly Change[] {
  if (mirror.reading !== undefined) noteEvents(mirror.reading, revision, events);
  if (mirror.reading?.isCatchingUp === true) return [];
  const changes: Change[] = [];
  const shownRevision = mirror.revision;
  for (const { kind, entry } of events) {
    const seenRevision = Math.max(shownRevision, pageOf(mirror.pages, entry.key)?.revision ?? 0);
    if (entry.modRevision <= seenRevision || isBehindFirst(mirror, entry.key)) continue;
    const before = mirror.entries.get(entry.key);
    if (before === undefined && kind === 'delete') continue;
    const change: Change = { key: entry.key, before, after: kind === 'put' ? entry : undefined };
    apply(mirror, change);
    changes.push(change);
  }
  mirror.entries = renewed(mirror.entries, changes.length);
  if (revision > mirror.revision) mirror.revision = revision;
  if (newestOf(mirror.pages) <= mirror.revision) mirror.pages = [];
  if (mirror.first !== undefined) dropLast(mirror, mirror.first);
  return changes;
}

/** Handles a watch that ended or failed to start. Schedules a reload, which starts a new watch. */
export function watchEnded(
  context: StoreContext,
  client: StoreClient,
  mirror: Mirror,
  delayMs: number = client.options.retryMs,
): void {
  endWatch(context, mirror);
  // The watch was keeping the pages of an unfinished load up to date. Abandon that load, and change `epoch` so that the
  // response to its pending page request is ignored.
  if (mirror.reading !== undefined && mirror.reading.pages.length > 0) mirror.epoch = ++client.epochs;
  mirror.reading = undefined;
  scheduleResync(context, client, mirror, delayMs);
}

function startWatch(context: StoreContext, client: StoreClient, mirror: Mirror, shownRevision: number): void {
  mirror.watchId = context.uniqueId();
  askCoordinator(
    context,
    { type: 'watch', watchId: mirror.watchId, prefix: mirror.prefix, fromRevision: shownRevision + 1 },
    client.options.askTimeoutMs,
    { store: 'watch', mirror: mirror.name, watchId: mirror.watchId },
  );
}

function endWatch(context: StoreContext, mirror: Mirror): void {
  if (mirror.watchId === '') return;
  sendToCoordinator(context, { type: 'unwatch', watchId: mirror.watchId });
  mirror.watchId = '';
}

function scheduleResync(context: StoreContext, client: StoreClient, mirror: Mirror, delayMs: number): void {
  const jitterMs = context.random('mirror').between(0, client.options.retryMs);
  readOnIn(context, mirror, delayMs + jitterMs);
}

function readOnIn(context: StoreContext, mirror: Mirror, delayMs: number): void {
  const { name } = mirror;
  mirror.isAsleep = false;
  context.setTimer(`mirror/${name}`, delayMs, { type: 'resync-mirror', mirror: name });
}

function differences(entries: ReadonlyMap<string, KeyValue>, found: ReadonlyMap<string, KeyValue>): readonly Change[] {
  const changes: Change[] = [];
  for (const [key, after] of found) {
    const before = entries.get(key);
    if (before?.modRevision !== after.modRevision) changes.push({ key, before, after });
  }
  for (const [key, before] of entries) if (!found.has(key)) changes.push({ key, before, after: undefined });
  return changes.sort(byRevision);
}

function byRevision(left: Change, right: Change): number {
  return (left.after?.modRevision ?? 0) - (right.after?.modRevision ?? 0) || (left.key < right.key ? -1 : 1);
}

function apply(mirror: Mirror, { key, before, after }: Change): void {
  if (after === undefined) mirror.entries.delete(key);
  else mirror.entries.set(key, after);
  if (mirror.first === undefined) return;
  if (after === undefined) removeKey(mirror.first.keys, key);
  else if (before === undefined) addKey(mirror.first.keys, key);
}
