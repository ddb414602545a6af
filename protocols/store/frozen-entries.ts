import type { KeyValue } from '../coordinator/index.js';
import { mayPack } from './packing/packed-entry.js';
import { addKey, emptyKeys, keysWithin } from './sorted-keys.js';
import type { Store } from './store.js';

/** From now on `readFrozen` gives the entries as they are. */
export function freezeEntries(store: Store): void {
  store.frozen = { mayPack: mayPack(store), readTo: '', before: new Map(), changedKeys: emptyKeys() };
}

export function thawEntries(store: Store): void {
  store.frozen = undefined;
}

/** A key is about to change: `present` is what it has, undefined where it is not there. */
export function noteBeforeChange({ frozen }: Store, key: string, present: KeyValue | undefined): void {
  if (frozen === undefined || key <= frozen.readTo || frozen.before.has(key)) return;
  frozen.before.set(key, present ?? null);
  if (present !== undefined) addKey(frozen.changedKeys, key);
}

/** The next of the frozen entries, about `most`; none where all have been read. */
export function readFrozen(store: Store, most: number): readonly KeyValue[] {
  const { frozen } = store;
  if (frozen === undefined) return [];
  const found: KeyValue[] = [];
  // Keys that came since then may fill a whole part; only where nothing is left at all it is over.
  while (found.length === 0) {
    const from = `${frozen.readTo}\0`;
    const present = keysWithin(store.keys, { prefix: '', from }, most);
    const last = present.length < most ? undefined : present.at(-1);
    const changed = keysWithin(frozen.changedKeys, {
      prefix: '',
      from,
      ...(last === undefined ? {} : { end: `${last}\0` }),
    });
    const keys = changed.length === 0 ? present : [...new Set([...present, ...changed])].sort(byCodeUnits);
    for (const key of keys) {
      const entry = frozen.before.has(key) ? frozen.before.get(key) : store.entries.get(key);
      frozen.before.delete(key);
      if (entry !== undefined && entry !== null) found.push(entry);
    }
    frozen.readTo = keys.at(-1) ?? frozen.readTo;
    if (last === undefined) break;
  }
  return found;
}

function byCodeUnits(left: string, right: string): number {
  return left < right ? -1 : Number(left > right);
}
