// Names what differs between two outcomes, as the `accept` option does: a column if rows were updated, and otherwise the table.
import { groupBy } from '../../../../runtime/collections/lists.js';
import { POSITION } from '../../changes/change-log.js';
import type { Difference } from './comparison.js';
import { isTimestamp } from './deadlines.js';

/** A column, table, key or kind of request that differs. */
export interface Change {
  /** For example `items.stock`, `orders` or `cart:*`. */
  readonly entry: string;
  /** The name of the table, key or request, with its noise masked. */
  readonly table: string;
  /** Unset if whole rows differ. */
  readonly column?: string;
  /** How many values or rows differ. */
  readonly size: number;
  readonly isTimestamp: boolean;
}

/** One value of a differing row, such as `3` under the label `stock`. `count` has a sign, as in `Difference`. */
interface Cell {
  readonly label: string;
  readonly text: string;
  readonly count: number;
}

/**
 * Groups differences by what they change. A table with as many surplus rows as missing ones counts as updated, and gets one
 * change for each column that differs. Any other table gets one change as a whole.
 */
export function changesOf(differences: readonly Difference[]): readonly Change[] {
  return [...byName(differences)].flatMap(([table, rows]): Change | Change[] => {
    const cells = changedCells(rows);
    if (cells.length === 0)
      return { entry: patternOf(table), table, size: sizeOf(rows), isTimestamp: areTimes(cellsOf(rows)) };
    // The label `data.items[0]` is in the column `data`.
    return [...groupBy(cells, ({ label }) => label.replace(/[.[].*/s, ''))].map(([column, own]) => {
      const entry = patternOf(`${table}.${column}`);
      return { entry, table, column, size: sizeOf(own), isTimestamp: areTimes(own) };
    });
  });
}

export function entriesFor(differences: readonly Difference[]): readonly string[] {
  return [...new Set(changesOf(differences).map(({ entry }) => entry))];
}

/** The values that differ in the rows of one table. Empty if the number of rows differs. */
export function changedCells(rows: readonly Difference[]): readonly Cell[] {
  if (totalOf(rows) !== 0) return [];
  // A value that one outcome has as often as the other cancels out.
  const cells = [...groupBy(cellsOf(rows), ({ label, text }) => `${label}\0${text}`).values()]
    .map((alike) => ({ ...alike[0], count: totalOf(alike) }))
    .filter(({ count }) => count !== 0);
  // If items have only changed places, their positions cancel out too.
  return cells.length > 0 ? cells : cellsOf(rows).filter(({ label }) => label === POSITION);
}

export function byName(differences: readonly Difference[]): ReadonlyMap<string, readonly Difference[]> {
  return groupBy(differences, ({ name }) => name);
}

/** A masked part of a name, as in `cart:<new>`, becomes `*`. */
export function patternOf(name: string): string {
  return name.replace(/<[\w +]+>/g, '*');
}

function cellsOf(rows: readonly Difference[]): readonly Cell[] {
  return rows.flatMap(({ columns, count }) => columns.map(([label, text]) => ({ label, text, count })));
}

/** A deadline, such as `<time + 30 d>`, is data and no timestamp. */
function areTimes(cells: readonly Cell[]): boolean {
  const values = cells.filter(({ text }) => text !== 'null');
  return values.length > 0 && values.every(({ text }) => isTimestamp(text));
}

/** The signed sum, in which a surplus and a missing item cancel out. `sizeOf` counts both. */
function totalOf(items: readonly { readonly count: number }[]): number {
  return items.reduce((sum, { count }) => sum + count, 0);
}

function sizeOf(items: readonly { readonly count: number }[]): number {
  return items.reduce((sum, { count }) => sum + Math.abs(count), 0);
}
