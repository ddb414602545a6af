import type { Touch } from '../../access/access.js';
import { touchesConflict, type DataUse } from '../../access/conflicts.js';
import { getOrInsert, groupBy } from '../../../../runtime/collections/lists.js';

/** Touches that differ only in their rows, as in the rounds of a loop. */
interface Group {
  readonly database: string;
  readonly touch: Touch;
  /** By column: the values that any of the touches selects. */
  readonly values: ReadonlyMap<string, Set<string>>;
}

/**
 * Tests a statement against many others without visiting each of them. The index misses no conflict. It can report a false one
 * if rows are selected by several columns, because it stores each column's values separately.
 */
export class ConflictIndex {
  private readonly all: readonly Group[];
  /** The groups that cover many names, as a prefix does. */
  private readonly wide: readonly Group[];
  private readonly byName: ReadonlyMap<string, readonly Group[]>;

  constructor(footprints: readonly DataUse[]) {
    const groups = new Map<string, Group>();
    for (const { database, touches } of footprints) {
      for (const { rows = {}, ...touch } of touches) {
        const columns = Object.keys(rows);
        const key = JSON.stringify([database, touch, columns]);
        const noValues = (): Group['values'] => new Map(columns.map((column) => [column, new Set()]));
        const group = getOrInsert(groups, key, () => ({ database, touch, values: noValues() }));
        for (const [column, known] of group.values) for (const value of rows[column] ?? []) known.add(value);
      }
    }
    this.all = [...groups.values()];
    this.wide = this.all.filter(({ touch }) => isWide(touch));
    this.byName = groupBy(this.all, ({ touch }) => touch.name);
  }

  conflictsWith({ database, touches }: DataUse): boolean {
    const { all, wide, byName } = this;
    return touches.some((touch) => {
      const candidates = isWide(touch) ? [all] : [byName.get(touch.name), wide];
      const conflicts = (group: Group): boolean =>
        group.database === database && touchesConflict(touch, group.touch) && sharesRows(touch, group);
      return candidates.some((groups) => groups?.some(conflicts));
    });
  }
}

function isWide({ kind, isPrefix }: Touch): boolean {
  return kind === 'anything' || isPrefix === true;
}

/** Whether a touch may select a row of the group. It cannot if both restrict a column, and have no value of it in common. */
function sharesRows({ rows = {} }: Touch, { values }: Group): boolean {
  return Object.entries(rows).every(([column, own]) => {
    const known = values.get(column);
    return known === undefined || own.some((value) => known.has(value));
  });
}
