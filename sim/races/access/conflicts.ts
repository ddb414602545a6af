// Two accesses conflict if they may touch the same data, and their order may matter. An UPDATE of row 7 conflicts with a
// SELECT of row 7. It does not conflict with a SELECT of row 8, and two SELECTs never conflict.
import type { Access, Rows, Touch } from './access.js';

/** An access, or several that are taken together. */
export type DataUse = Pick<Access, 'database' | 'touches'>;

/** Whether the order of two accesses may matter. It does not ask whose they are, or whether they could swap. */
export function conflicts(a: DataUse, b: DataUse): boolean {
  return a.database === b.database && a.touches.some((one) => b.touches.some((other) => touchesConflict(one, other)));
}

/** Whether `writer` may change data that `reader` reads without a lock. */
export function readsWriteOf({ database, touches }: DataUse, writer: DataUse): boolean {
  const reads = touches.filter(({ mode, kind }) => mode === 'read' || kind === 'anything');
  return isWrite(writer) && conflicts({ database, touches: reads }, writer);
}

/** The tables, keys, channels and locks on which two accesses conflict, or their database if neither names its data. */
export function sharedNames(a: DataUse, b: DataUse): readonly string[] {
  if (!conflicts(a, b)) return [];
  const names = a.touches.flatMap((one) =>
    b.touches
      .filter((other) => touchesConflict(one, other))
      .map((other) => (one.name.length < other.name.length ? other.name : one.name)),
  );
  const known = [...new Set(names)].filter((name) => name !== '');
  return known.length === 0 ? [a.database] : known;
}

/** The part of a footprint that can block others: all but its plain reads. */
export function locksOf({ database, touches }: DataUse): DataUse {
  return { database, touches: touches.filter(({ mode }) => mode !== 'read') };
}

/** Whether an access may change data or notify a channel. */
export function isWrite({ touches }: Pick<Access, 'touches'>): boolean {
  return touches.some(changesData);
}

/** Whether it is the `COMMIT`, `ROLLBACK` or `EXEC` of a transaction. */
export function endsTransaction({ id, transaction }: Access): boolean {
  return transaction?.last === id;
}

export function leavesTransactionOpen(access: Access): boolean {
  return access.transaction !== undefined && !endsTransaction(access);
}

export function changesData({ mode }: Touch): boolean {
  return mode === 'write' || mode === 'insert' || mode === 'increment';
}

export function touchesConflict(a: Touch, b: Touch): boolean {
  // Two reads, inserts, increments or shared locks commute.
  if (a.mode === b.mode && a.mode !== 'write' && a.mode !== 'lock') return false;
  // A plain read ignores locks.
  if ((a.mode === 'read' && !changesData(b)) || (b.mode === 'read' && !changesData(a))) return false;
  if (a.kind === 'anything' || b.kind === 'anything') return true;
  const isSameObject = a.kind === b.kind && (covers(a, b) || covers(b, a));
  if (!isSameObject || areDisjoint(a.rows, b.rows)) return false;
  // Two writers of a row wait for each other, whichever columns they change.
  if (![a.mode, b.mode].some((mode) => mode === 'read' || mode === 'share')) return true;
  return !a.columns || !b.columns || overlap(a.columns, b.columns);
}

function covers(a: Touch, b: Touch): boolean {
  return a.isPrefix ? b.name.startsWith(a.name) : a.name === b.name;
}

function areDisjoint(a: Rows = {}, b: Rows = {}): boolean {
  return Object.entries(a).some(([column, values]) => Object.hasOwn(b, column) && !overlap(values, b[column]));
}

function overlap(a: readonly string[], b: readonly string[] = []): boolean {
  return a.some((item) => b.includes(item));
}
