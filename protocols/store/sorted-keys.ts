import { assert } from '../../runtime/assert.js';

/**
 * A set of keys in order (of UTF-16 code units), as plain data: blocks of at most `BLOCK_MAX` keys, every block and the list of
 * blocks sorted, no block empty. Finding is O(log n); adding and removing move at most one block and the list of blocks.
 */
export interface SortedKeys {
  blocks: string[][];
}

const BLOCK_MAX = 128;

export function emptyKeys(): SortedKeys {
  return { blocks: [] };
}

/** The number of the elements of a sorted array that are less than `key`. */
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
  assert(key !== undefined, 'an index of sorted keys is in range');
  return key;
}

/** The block that holds the least key >= `key`, or the number of blocks where there is none. */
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

/** Adds a key; does nothing where it is there already. */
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

/** The same for keys that mostly come in order, as those of a snapshot do: one comparison each, and full blocks. */
export function appendKey(keys: SortedKeys, key: string): void {
  const last = keys.blocks.at(-1);
  if (last === undefined || key <= at(last, last.length - 1)) addKey(keys, key);
  else if (last.length < BLOCK_MAX) last.push(key);
  else keys.blocks.push([key]);
}

/** Adds keys of which none is there, given in order. Each block is gone through once, however many of them it gets. */
export function addKeys(keys: SortedKeys, added: readonly string[]): void {
  const { blocks } = keys;
  for (let next = 0; next < added.length;) {
    const blockIndex = Math.min(blockOf(keys, at(added, next)), Math.max(0, blocks.length - 1));
    const block = blocks[blockIndex] ?? [];
    const end = blockIndex + 1 < blocks.length ? lowerBound(added, at(block, block.length - 1)) : added.length;
    assert(end > next, 'a key that is added with others is not there');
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

/** Removes a key; does nothing where it is not there. */
export function removeKey(keys: SortedKeys, key: string): void {
  const blockIndex = blockOf(keys, key);
  const block = keys.blocks[blockIndex];
  if (block === undefined) return;
  const index = lowerBound(block, key);
  if (block[index] !== key) return;
  block.splice(index, 1);
  if (block.length === 0) keys.blocks.splice(blockIndex, 1);
}

/** Removes keys that are all there, given in order. Each block is gone through once, however many of them it has. */
export function removeKeys(keys: SortedKeys, removed: readonly string[]): void {
  for (let next = 0; next < removed.length;) {
    const blockIndex = blockOf(keys, at(removed, next));
    const block = keys.blocks[blockIndex] ?? [];
    const left: string[] = [];
    for (const key of block) {
      if (key === removed[next]) next++;
      else left.push(key);
    }
    assert(left.length < block.length, 'a key that is removed is there');
    if (left.length === 0) keys.blocks.splice(blockIndex, 1);
    else keys.blocks[blockIndex] = left;
  }
}

/** Within the keys of a prefix those in `from` <= key < `end`; a bound that is absent does not bound. */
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

/** Keys mostly begin alike, so they are told apart sooner from the end of a prefix than from its start. */
export function hasPrefix(key: string, prefix: string): boolean {
  if (key.length < prefix.length) return false;
  for (let at = prefix.length - 1; at >= 0; at--) if (key.charCodeAt(at) !== prefix.charCodeAt(at)) return false;
  return true;
}

/** The least that a key of the span can be. */
export function leastOf({ prefix, from }: Span): string {
  return from !== undefined && from > prefix ? from : prefix;
}

/** The keys of a span, in order; at most `limit` of them, 0 being no limit. */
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

/** How many keys a span has; costs no more than a look at each block. */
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

/** From `first` on, a span's keys lie together: the index after the last of them. */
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
