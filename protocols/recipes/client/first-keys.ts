import type { KeyValue } from '../../coordinator/index.js';
import { emptyKeys, keysWithin, removeKey } from '../../store/index.js';
import type { FirstKeys, Mirror, MirrorReading, StoreClient } from './client.js';

/*
 * A mirror of only the first keys of a prefix, in order: what is next of a queue, however long it is. It reads on when
 * it runs low, and drops the last when there are too many; neither is told as a change.
 */

/** A reading that has found keys of this weight looks for no more. */
const HELD_BYTES = 8 * 1024 * 1024;

export function noFirstKeys(): FirstKeys {
  return { keys: emptyKeys(), endKey: '', most: 0 };
}

/** The first `limit` entries of such a mirror, in the order of their keys. */
export function firstEntries(client: StoreClient, name: string, limit: number): readonly KeyValue[] {
  const mirror = client.mirrors.get(name);
  if (mirror?.first === undefined) return [];
  return keysWithin(mirror.first.keys, { prefix: '' }, limit).map((key) => mirror.entries.get(key)!);
}

export function isBehindFirst({ first }: Mirror, key: string): boolean {
  return first !== undefined && first.endKey !== '' && key >= first.endKey;
}

/** Whether a reading has found as much as its mirror holds. */
export function isEnough({ first, limit }: Mirror, { found, bytes }: MirrorReading): boolean {
  return (limit > 0 && found.size >= limit) || (first !== undefined && bytes >= HELD_BYTES);
}

/** A reading has come as far as `endKey`, and there is more; '' where it has found everything. */
export function holdUpTo(mirror: Mirror, first: FirstKeys, endKey: string, found: number): void {
  first.endKey = endKey;
  first.most = endKey === '' ? mirror.limit : Math.max(1, found);
  if (endKey === '') return;
  for (const key of keysWithin(first.keys, { prefix: '', from: endKey })) drop(mirror, first, key);
}

/** Drops what is too much. */
export function dropLast(mirror: Mirror, first: FirstKeys): void {
  if (mirror.entries.size <= 2 * first.most) return;
  const [endKey = '', ...others] = keysWithin(first.keys, { prefix: '' }).slice(first.most);
  first.endKey = endKey;
  for (const key of [endKey, ...others]) drop(mirror, first, key);
}

function drop(mirror: Mirror, first: FirstKeys, key: string): void {
  removeKey(first.keys, key);
  mirror.entries.delete(key);
}

/** Whether it must be read on, since there are more keys than it holds, and it holds few. */
export function isRunningLow({ first, entries }: Mirror): boolean {
  return first !== undefined && first.endKey !== '' && entries.size <= first.most / 2;
}
