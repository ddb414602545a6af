import { assert } from '../../../runtime/assert.js';

/**
 * A set of keys sorted by UTF-16 code unit, as plain data. It is a sorted list of non-empty sorted blocks with at most
 * `BLOCK_MAX` keys each. Lookup is O(log n). Insertion and removal shift at most one block and the block list.
 */
export interface SortedKeys {
  blocks: string[][];
}

const BLOCK_MAX = 128;

export function emptyKeys(): SortedKeys {
  return { blocks: [] };
}

/** The number of elements of a sorted array that are less than `key`. */
function lowerBound(sorted: readonly string[], key: string): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (at(sorted, middle) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

function at(sorted: readonly string[], index: number): string {
  const key = sorted[index];
  assert(key !== undefined, 'the key index must be in range');
  return key;
}

/** The index of the block with the smallest key >= `key`, or the number of blocks if there is none. */
function blockOf(keys: SortedKeys, key: string): number {
  let low = 0;
  let high = keys.blocks.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const block = keys.blocks[middle] as string[];
    if (at(block, block.length - 1) < key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Returns the smallest key that is at least `key`. */
export function firstKeyFrom(keys: SortedKeys, key: string): string | undefined {
  const block = keys.blocks[blockOf(keys, key)];
  return block?.[lowerBound(block, key)];
}

/** Yields the keys that are at least `key`, in order. The set must not change meanwhile. */
export function* keysFrom(keys: SortedKeys, key: string): Generator<string> {
  const first = blockOf(keys, key);
  for (let blockIndex = first; blockIndex < keys.blocks.length; blockIndex++) {
    const block = keys.blocks[blockIndex] as string[];
    for (let index = blockIndex === first ? lowerBound(block, key) : 0; index < block.length; index++)
      yield at(block, index);
  }
}

/** Adds a key unless it is already present. */
export function addKey(keys: SortedKeys, key: string): void {
  if (keys.blocks.length === 0) {
    keys.blocks.push([key]);
    return;
  }
  const blockIndex = Math.min(blockOf(keys, key), keys.blocks.length - 1);
  const block = keys.blocks[blockIndex] as string[];
  const index = lowerBound(block, key);
  if (block[index] === key) return;
  if (index === block.length) block.push(key);
  else block.splice(index, 0, key);
  if (block.length > BLOCK_MAX) keys.blocks.splice(blockIndex + 1, 0, block.splice(BLOCK_MAX >>> 1));
}

/**
 * Like `addKey`, but optimised for keys that arrive in order, as they do from a snapshot. It needs one comparison per
 * key and fills each block completely.
 */
export function appendKey(keys: SortedKeys, key: string): void {
  const last = keys.blocks.at(-1);
  if (last === undefined || key <= at(last, last.length - 1)) addKey(keys, key);
  else if (last.length < BLOCK_MAX) last.push(key);
  else keys.blocks.push([key]);
}

/** Adds sorted keys, none of which may be present. Each block is processed once. */
export function addKeys(keys: SortedKeys, added: readonly string[]): void {
  const { blocks } = keys;
  for (let next = 0; next < added.length;) {
    const blockIndex = Math.min(blockOf(keys, at(added, next)), Math.max(0, blocks.length - 1));
    const block = blocks[blockIndex] ?? [];
    const end = blockIndex + 1 < blocks.length ? lowerBound(added, at(block, block.length - 1)) : added.length;
    assert(end > next, 'a key added in bulk must not be present');
    blocks.splice(blockIndex, 1, ...asBlocks(merged(block, added.slice(next, end))));
    next = end;
  }
}

function merged(block: readonly string[], added: readonly string[]): string[] {
  let next = lowerBound(block, at(added, 0));
  const all = block.slice(0, next);
  for (const key of added) {
    while (next < block.length && at(block, next) < key) all.push(at(block, next++));
    all.push(key);
  }
  return all.concat(block.slice(next));
}

function asBlocks(sorted: string[]): string[][] {
  if (sorted.length <= BLOCK_MAX) return [sorted];
  const half = sorted.length >>> 1;
  return [...asBlocks(sorted.slice(0, half)), ...asBlocks(sorted.slice(half))];
}

export function removeKey(keys: SortedKeys, key: string): void {
  const blockIndex = blockOf(keys, key);
  const block = keys.blocks[blockIndex];
  if (block === undefined) return;
  const index = lowerBound(block, key);
  if (block[index] !== key) return;
  block.splice(index, 1);
  if (block.length === 0) keys.blocks.splice(blockIndex, 1);
}

/** Removes sorted keys, all of which must be present. Each block is processed once. */
export function removeKeys(keys: SortedKeys, removed: readonly string[]): void {
  for (let next = 0; next < removed.length;) {
    const blockIndex = blockOf(keys, at(removed, next));
    const block = keys.blocks[blockIndex] ?? [];
    const left: string[] = [];
    for (const key of block) {
      if (key === removed[next]) next++;
      else left.push(key);
    }
    assert(left.length < block.length, 'a key removed in bulk must be present');
    if (left.length === 0) keys.blocks.splice(blockIndex, 1);
    else keys.blocks[blockIndex] = left;
  }
}

/** The keys with a prefix and `from` <= key < `end`. Both bounds are optional. */
export interface Span {
  readonly prefix: string;
  readonly from?: string;
  readonly end?: string;
}

export function isWithin(span: Span, key: string): boolean {
  if (span.from !== undefined && key < span.from) return false;
  if (span.end !== undefined && key >= span.end) return false;
  return hasPrefix(key, span.prefix);
}

/** Compares from the end of the prefix, because keys usually share their first characters. */
export function hasPrefix(key: string, prefix: string): boolean {
  if (key.length < prefix.length) return false;
  for (let at = prefix.length - 1; at >= 0; at--) if (key.charCodeAt(at) !== prefix.charCodeAt(at)) return false;
  return true;
}

/** The lower bound of a key range. */
export function leastOf({ prefix, from }: Span): string {
  return from !== undefined && from > prefix ? from : prefix;
}

/** Returns up to `limit` keys of a key range, in order. A `limit` of 0 means no limit. */
export function keysWithin(keys: SortedKeys, span: Span, limit = 0): string[] {
  const found: string[] = [];
  const least = leastOf(span);
  const most = limit === 0 ? Infinity : limit;
  for (let blockIndex = blockOf(keys, least); blockIndex < keys.blocks.length; blockIndex++) {
    const block = keys.blocks[blockIndex] as string[];
    const first = lowerBound(block, least);
    const beyond = Math.min(firstBeyond(block, first, span), first + most - found.length);
    for (let index = first; index < beyond; index++) found.push(at(block, index));
    if (beyond < block.length) break;
  }
  return found;
}

/** Counts the keys in a key range, with one binary search per block. */
export function countWithin(keys: SortedKeys, span: Span): number {
  const least = leastOf(span);
  let count = 0;
  for (let blockIndex = blockOf(keys, least); blockIndex < keys.blocks.length; blockIndex++) {
    const block = keys.blocks[blockIndex] as string[];
    const first = lowerBound(block, least);
    const beyond = firstBeyond(block, first, span);
    count += beyond - first;
    if (beyond < block.length) break;
  }
  return count;
}

/**
 * Returns the index just after the last key in `block` that is within the key range. The block's keys in that range
 * start at index `first`.
 */
function firstBeyond(block: readonly string[], first: number, span: Span): number {
  let low = first;
  let high = block.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isWithin(span, at(block, middle))) low = middle + 1;
    else high = middle;
  }
  return low;
}
