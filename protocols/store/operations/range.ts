import { assert } from '../../../runtime/assert.js';
import { ONE_PAGE, type KeyValue, type Operation, type OperationResult, type Sort } from '../../coordinator/index.js';
import { failed, type Outcome } from '../command.js';
import { countEntriesWithin, entriesWithin, entriesWithNewest, entryOf } from '../data/entries.js';
import { comparePlain } from '../../../runtime/schema/plain-value.js';
import type { Span } from '../data/sorted-keys.js';
import { bytesOfEntry } from '../size.js';
import type { Store } from '../store.js';
import { entriesAt, versionAt } from '../history/versions.js';

export type ReadOperation = Extract<Operation, { kind: 'get' | 'range' }>;
type Range = Extract<Operation, { kind: 'range' }>;

/** The estimate can be a third of the encoded size, and a message may have 8 MiB. */
const PAGE_BYTES_MAX = 2 * 1024 * 1024;
/** The field names and revisions of an entry in a message. */
const BYTES_PER_ENTRY = 100;
const KEYS_PER_SCAN = 1024;

/** Runs one validated read operation whose revision is available. */
export function readOne(store: Store, operation: ReadOperation): OperationResult {
  if (operation.kind === 'get') {
    const { key, revision = 0, keysOnly } = operation;
    const found = revision === 0 ? entryOf(store, key) : versionAt(store, key, revision);
    return { kind: 'get', found: found === undefined ? null : keysOnly === true ? withoutValue(found) : found };
  }
  const isInKeyOrder = operation.sort === undefined && !isFiltered(operation);
  if (isInKeyOrder && operation.limit === ONE_PAGE && !isCounted(operation)) return readPage(store, operation);
  return isInKeyOrder && (operation.revision ?? 0) === 0
    ? readPresent(store, operation)
    : readSelected(store, operation);
}

export function spanOf({ prefix, from, end }: Pick<Range, 'prefix' | 'from' | 'end'>): Span {
  if (from === undefined && end === undefined) return { prefix };
  return { prefix, ...(from === undefined ? {} : { from }), ...(end === undefined ? {} : { end }) };
}

/** Whether the range read has a revision filter. As in etcd, a filter value of 0 means no bound. */
function isFiltered(range: Range): boolean {
  const { minModRevision = 0, maxModRevision = 0, minCreateRevision = 0, maxCreateRevision = 0 } = range;
  return minModRevision !== 0 || maxModRevision !== 0 || minCreateRevision !== 0 || maxCreateRevision !== 0;
}

/** Fast path for the current revision in key order, which reads only as many entries as requested. */
function readPresent(store: Store, range: Range): OperationResult {
  const span = spanOf(range);
  const { limit } = range;
  const counted = isCounted(range) ? { count: countEntriesWithin(store, span) } : {};
  if (range.countOnly === true) return { kind: 'range', found: [], more: false, ...counted };
  const found = entriesWithin(store, span, limit === 0 ? 0 : limit + 1);
  const more = limit > 0 && found.length > limit;
  if (more) found.length = limit;
  return { kind: 'range', found: found.map((entry) => shown(range, entry)), more, ...counted };
}

/** Reads at least one entry, and as many as fit in a message. It scans little more of the range than it returns. */
function readPage(store: Store, range: Range): OperationResult {
  const revision = range.revision || store.revision;
  const found: KeyValue[] = [];
  let bytes = 0;
  for (let span = spanOf(range); ;) {
    const end = entriesWithin(store, span, KEYS_PER_SCAN + 1)[KEYS_PER_SCAN]?.key;
    for (const entry of entriesAt(store, end === undefined ? span : { ...span, end }, revision)) {
      bytes += BYTES_PER_ENTRY + bytesOfEntry(entry);
      if (bytes > PAGE_BYTES_MAX && found.length > 0) return { kind: 'range', found, more: true };
      found.push(shown(range, entry));
    }
    if (end === undefined) return { kind: 'range', found, more: false };
    span = { ...span, from: end };
  }
}

function isCounted(range: Range): boolean {
  return range.count === true || range.countOnly === true;
}

function shown(range: Range, entry: KeyValue): KeyValue {
  return range.keysOnly === true ? withoutValue(entry) : entry;
}

function withoutValue(entry: KeyValue): KeyValue {
  return { ...entry, value: null };
}

/** The general path, in etcd's order: read the range at its revision, filter, sort, and apply the limit. */
function readSelected(store: Store, range: Range): OperationResult {
  const { limit, sort } = range;
  const all = contendersOf(store, range);
  const counted = isCounted(range) ? { count: all.length } : {};
  if (range.countOnly === true) return { kind: 'range', found: [], more: false, ...counted };
  const passing = isFiltered(range) ? all.filter((entry) => passes(range, entry)) : all;
  const chosen = sort === undefined ? passing : firstInOrder(passing, sort, limit === 0 ? Infinity : limit + 1);
  const more = limit > 0 && chosen.length > limit;
  if (more) chosen.length = limit;
  return { kind: 'range', found: chosen.map((entry) => shown(range, entry)), more, ...counted };
}

/**
 * Returns the entries that could be in the result. Normally this is the whole range. If the read has a limit and sorts
 * newest first, older entries can be skipped.
 */
function contendersOf(store: Store, range: Range): KeyValue[] {
  const { maxCreateRevision = 0, ...unbounded } = range;
  const { limit, sort, revision = 0 } = range;
  const span = spanOf(range);
  if (revision !== 0) return entriesAt(store, span, revision);
  const isOfNewest = sort?.by === 'create' && sort.order === 'descending' && limit > 0;
  if (!isOfNewest || isCounted(range) || isFiltered(unbounded)) return entriesWithin(store, span);
  return entriesWithNewest(store, span, limit + 1, maxCreateRevision === 0 ? Infinity : maxCreateRevision);
}

function passes(range: Range, { modRevision, createRevision }: KeyValue): boolean {
  return (
    isBetween(modRevision, range.minModRevision, range.maxModRevision) &&
    isBetween(createRevision, range.minCreateRevision, range.maxCreateRevision)
  );
}

function isBetween(revision: number, min = 0, max = 0): boolean {
  return revision >= min && (max === 0 || revision <= max);
}

/**
 * Returns the first `count` entries in sort order without sorting them all. Ties stay in key order in both directions.
 */
function firstInOrder(entries: readonly KeyValue[], { by, order }: Sort, count: number): KeyValue[] {
  const sign = order === 'ascending' ? 1 : -1;
  const compare = (left: KeyValue, right: KeyValue): number => sign * orderOf(by, left, right);
  let first: KeyValue[] = [];
  let last: KeyValue | undefined;
  for (const entry of entries) {
    if (last !== undefined && compare(entry, last) >= 0) continue;
    if (first.push(entry) < 2 * count) continue;
    first = first.sort(compare).slice(0, count);
    last = first.at(-1);
  }
  return first.sort(compare).slice(0, count);
}

function orderOf(by: Sort['by'], left: KeyValue, right: KeyValue): number {
  switch (by) {
    case 'key':
      return left.key < right.key ? -1 : Number(left.key > right.key);
    case 'version':
      return left.version - right.version;
    case 'create':
      return left.createRevision - right.createRevision;
    case 'mod':
      return left.modRevision - right.modRevision;
    case 'value':
      return comparePlain(left.value, right.value);
  }
}

/** Returns the error for a revision that cannot be read, or undefined. 0 is the current revision. */
export function validateRevision(store: Store, revision: number): Extract<Outcome, { kind: 'failed' }> | undefined {
  if (revision > store.revision) {
    return failed('future-revision', `revision: ${revision} is yet to come; the store is at ${store.revision}`);
  }
  if (revision === 0 || revision >= store.compactedRevision) return undefined;
  const detail = `revision: ${revision} is compacted; ask for ${store.compactedRevision} or later, or 0 for the present`;
  return failed('compacted', detail);
}

/**
 * Runs validated `get` and `range` operations at one point in time. An operation at a compacted or future revision
 * returns `refused`.
 */
export function readStore(store: Store, operations: readonly Operation[]): OperationResult[] {
  return operations.map((operation) => {
    assert(operation.kind === 'get' || operation.kind === 'range', 'a read must not contain writes');
    const problem = validateRevision(store, operation.revision ?? 0);
    if (problem !== undefined) return { kind: 'refused', error: problem.error, detail: problem.detail };
    return readOne(store, operation);
  });
}
