// Compares a Redis key before and after a trial, and returns the change as rows.
//
// Each state of the key becomes a list of row values. Most are the key's contents, such as `{ value: 'a' }` for an item of a set
// (see `members.ts`). The others are *markers* for facts that are not contents. A marker's column has a name in parentheses,
// such as `(lifetime)` or `(expiring field)`. Old values count -1 and new values +1, so the unchanged ones cancel out.
import { LIFETIME, uncompared, type Row } from '../change-log.js';
import type { Entry } from './entries.js';
import { decoded, isOrdered, membersOf, withPositions } from './members.js';

/** What is known about one key. Times are on the wall clock. */
export interface KeyChange {
  /** One entry for each numbered database that has the key. */
  readonly before: readonly Entry[];
  readonly after: readonly Entry[];
  /** When `before` was read or restored. */
  readonly savedMs: number;
  /** When the trial last wrote the key. */
  readonly writtenMs: number;
  /** When `after` was read. */
  readonly readMs: number;
  /** When the trial started. */
  readonly startMs: number;
}

/**
 * Deadlines that differ by at most this much are equal. The simulator learns of a write a moment late, because the write waits
 * for the disk.
 */
const CLOCK_ERROR_MS = 50;

/** The rows that the trial added to the key or removed from it. A changed key of an unknown type gives an `uncompared` row. */
export function keyRows(change: KeyChange): readonly Row[] {
  const { before, after, writtenMs, readMs, startMs } = change;
  const elapsedMs = writtenMs - startMs;
  const rows = new Map<string, Row>();
  const add = (entry: Entry, values: readonly object[], sign: -1 | 1): void => {
    const { ttlMs } = entry;
    const name = nameOf(entry);
    for (const columns of values) {
      const value = { ...columns, ...(ttlMs >= 0 && { '(expires)': true }) };
      const id = JSON.stringify([name, value]);
      const count = (rows.get(id)?.count ?? 0) + sign;
      rows.set(id, { kind: 'key', name, value, count, writtenMs, ...(ttlMs >= 0 && { ttlMs }), elapsedMs });
    }
  };
  const uncomparedRows: Row[] = [];
  for (const database of new Set([...before, ...after].map((entry) => entry.database))) {
    const [old, current] = [before, after].map((entries) => entries.find((entry) => entry.database === database));
    const [oldLifetimes, newLifetimes] = changedLifetimes(old, current, change);
    const [oldMembers, newMembers] = membersOfBoth(old, current, readMs);
    const states = [[old, oldMembers, oldLifetimes, -1] as const, [current, newMembers, newLifetimes, 1] as const];
    for (const [entry, contents, lifetimes, sign] of states) {
      if (entry === undefined) continue;
      if (contents === undefined && old?.dump !== current?.dump)
        uncomparedRows.push(uncompared(withoutIds(nameOf(entry))));
      const expiring = entry.expiringFields.map(([field]) => ({ '(expiring field)': decoded(field) }));
      add(entry, [...(contents ?? []), ...expiring, ...lifetimes], sign);
    }
  }
  return [...[...rows.values()].filter(({ count }) => count !== 0), ...uncomparedRows];
}

/**
 * Returns the `(lifetime)` markers of the old and the new state, for each deadline that was set, moved or removed. A new
 * lifetime counts from the key's last write, so the time from that write to the read is added back.
 */
function changedLifetimes(
  old: Entry | undefined,
  current: Entry | undefined,
  { savedMs, writtenMs, readMs }: KeyChange,
): readonly [readonly object[], readonly object[]] {
  const [oldMs, newMs] = [lifetimesOf(old), lifetimesOf(current)];
  const hasSameDeadline = (field: string | undefined): boolean => {
    const [oldTtlMs, newTtlMs] = [oldMs.get(field), newMs.get(field)];
    if (oldTtlMs === undefined || newTtlMs === undefined) return false;
    return Math.abs(savedMs + oldTtlMs - (readMs + newTtlMs)) <= CLOCK_ERROR_MS;
  };
  const markers = (lifetimesMs: typeof oldMs, passedMs: number): readonly object[] =>
    [...lifetimesMs]
      .filter(([field]) => !hasSameDeadline(field))
      .map(([field, ttlMs]) => ({
        ...(field !== undefined && { field: decoded(field) }),
        [LIFETIME]: Math.round((ttlMs + passedMs) / 1000),
      }));
  return [markers(oldMs, 0), markers(newMs, readMs - writtenMs)];
}

/** The lifetime of each field of a hash, in ms. The key's own lifetime is stored under `undefined`. */
function lifetimesOf(entry: Entry | undefined): ReadonlyMap<string | undefined, number> {
  const ofFields = entry?.expiringFields.map(([field, , ttlMs]) => [field, ttlMs] as const) ?? [];
  return new Map<string | undefined, number>(
    entry && entry.ttlMs >= 0 ? [[undefined, entry.ttlMs], ...ofFields] : ofFields,
  );
}

function membersOfBoth(
  old: Entry | undefined,
  current: Entry | undefined,
  readMs: number,
): readonly (readonly object[] | undefined)[] {
  const entries = [old, current];
  const [before, after] = entries.map((entry) => (entry ? membersOf(entry.type, entry.contents, readMs) : []));
  const hasOrder = entries.every((entry) => entry === undefined || isOrdered(entry.type, entry.contents));
  return before && after && hasOrder ? withPositions(before, after) : [before, after];
}

function nameOf({ key, database }: Entry): string {
  return (database === 0 ? '' : `${database}:`) + decoded(key);
}

/** Replaces the ids in a key's name by `*`, so that the name also matches the keys of other trials when it is added to `accept`. */
function withoutIds(name: string): string {
  return name.replace(/[^:]+/g, (part) => (/\d/.test(part) ? '*' : part));
}
