import { hash } from 'node:crypto';
import type { Row } from '../../changes/change-log.js';
import type { AcceptList } from './accept-list.js';
import type { FlatRow } from './fields.js';
import type { Noise } from './noise.js';

/** A row without its noise. `count` says how many more of them one outcome has than another. */
export interface Difference extends FlatRow {
  readonly row: Row;
  readonly count: number;
}

/** An id's name depends on the rows that are up to this many references away. */
const NAMING_ROUNDS = 3;

/** Compares the changes of trials, apart from noise and accepted data. */
export class Comparison {
  constructor(
    readonly noise: Noise,
    private readonly accepted: AcceptList,
  ) {}

  differences(actual: readonly Row[], expected: readonly Row[]): readonly Difference[] {
    // One wrong row changes the names of all ids around it, so the earliest round shows it best.
    let names = [new Map<string, string>(), new Map<string, string>()] as const;
    for (let round = 0; ; round++) {
      const [mine, theirs] = [this.masked(actual, names[0]), this.masked(expected, names[1])];
      const found = sum([...mine.rows, ...theirs.rows.map((row) => ({ ...row, count: -row.count }))]);
      if (found.length > 0 || round === NAMING_ROUNDS || mine.names.size === 0) return found;
      names = [mine.names, theirs.names];
    }
  }

  /** Rows without differences have the same digest. */
  digest(rows: readonly Row[]): string {
    let masked = this.masked(rows, new Map());
    for (let round = 0; round < NAMING_ROUNDS; round++) masked = this.masked(rows, masked.names);
    return digestOf(sum(masked.rows).map((row) => row.count + textOf(row)));
  }

  /** Also returns better names, which describe each id by the rows and columns that hold it. */
  private masked(
    given: readonly Row[],
    names: ReadonlyMap<string, string>,
  ): { readonly rows: readonly Difference[]; readonly names: Map<string, string> } {
    const { accepted, noise } = this;
    const uses = new Map<string, string[]>();
    const rows = given.flatMap((whole) => {
      const row = accepted.without(whole);
      if (row === undefined) return [];
      const ids: (readonly [id: string, path: string])[] = [];
      const flat = noise.mask(row, ({ text, path }) => {
        ids.push([text, path]);
        return names.get(text) ?? '<new>';
      });
      const digest = ids.length === 0 ? '' : digestOf([textOf(flat)]);
      for (const [id, path] of ids) (uses.get(id) ?? uses.set(id, []).get(id)!).push(digest + path + row.count);
      return [{ ...flat, row, count: row.count }];
    });
    return { rows, names: new Map([...uses].map(([id, places]) => [id, `<new ${digestOf(places).slice(0, 6)}>`])) };
  }
}

function sum(rows: readonly Difference[]): readonly Difference[] {
  const sums = new Map<string, Difference>();
  for (const row of rows) {
    const text = textOf(row);
    sums.set(text, { ...row, count: row.count + (sums.get(text)?.count ?? 0) });
  }
  return [...sums.values()].filter(({ count }) => count !== 0);
}

function textOf({ name, columns }: FlatRow): string {
  return [name, ...columns.map(([label, text]) => `${label}\0${text}`).sort()].join('\0');
}

function digestOf(texts: readonly string[]): string {
  return hash('sha256', texts.toSorted().join('\n')).slice(0, 16);
}
