// Compares the changes of two trials, apart from noise and accepted data.
//
// Generated ids differ in every trial, so each is renamed after the rows that hold it. If one trial inserts order 17 and an
// item of order 17, and another does the same with 23, both ids get the same name. If the item points to another new order,
// they do not. Each round of naming uses the names of the round before, and so looks one reference further.
import { hash } from 'node:crypto';
import type { Row } from '../../changes/change-log.js';
import { append, uniqueBy } from '../../../../runtime/collections/lists.js';
import type { AcceptList } from './accept-list.js';
import type { FlatRow } from './fields.js';
import type { Noise } from './noise.js';
import { restartedIdsIn } from './restarted-ids.js';

/** A row without its noise. `count` is how many more such rows the actual outcome has than the expected one. */
export interface Difference extends FlatRow {
  readonly row: Row;
  readonly count: number;
}

interface Masked {
  readonly rows: readonly Difference[];
  readonly names: Map<string, string>;
}

/** `digest` names ids in this many rounds. `differences` goes on for as long as a round tells more ids apart. */
const NAMING_ROUNDS = 3;

export class Comparison {
  constructor(
    readonly noise: Noise,
    private readonly accepted: AcceptList,
  ) {}

  /** The masked rows that one side has more often than the other. With an empty `expected`, these are all compared rows of `actual`. */
  differences(givenActual: readonly Row[], givenExpected: readonly Row[]): readonly Difference[] {
    const evened = this.noise.evenOutLifetimes([...givenActual, ...givenExpected]);
    const comparable = (rows: readonly Row[]): readonly Row[] =>
      this.compared(rows.map((row) => evened.get(row) ?? row));
    const [actual, expected] = [comparable(givenActual), comparable(givenExpected)];
    const found = this.firstDifferences(actual, expected, false);
    // Restarted ids are first compared as they are, because not every reference to one can be recognised.
    const canRename = found.length > 0 && [actual, expected].every((rows) => restartedIdsIn(rows) !== undefined);
    return canRename && this.firstDifferences(actual, expected, true).length === 0 ? [] : found;
  }

  private firstDifferences(
    actual: readonly Row[],
    expected: readonly Row[],
    renamesRestarted: boolean,
  ): readonly Difference[] {
    // Return the differences of the first round that has any. In later rounds, one wrong row changes the names of all related
    // ids.
    let actualNames = new Map<string, string>();
    let expectedNames = new Map<string, string>();
    let lastNameCount = 0;
    for (let round = 0; ; round++) {
      const maskedActual = this.masked(actual, actualNames, renamesRestarted);
      const maskedExpected = this.masked(expected, expectedNames, renamesRestarted);
      const found = sum([...maskedActual.rows, ...maskedExpected.rows.map((row) => ({ ...row, count: -row.count }))]);
      const nameCount = new Set(actualNames.values()).size;
      const isSettled = round >= NAMING_ROUNDS && nameCount <= lastNameCount;
      if (found.length > 0 || isSettled || maskedActual.names.size === 0) return found;
      lastNameCount = nameCount;
      actualNames = maskedActual.names;
      expectedNames = maskedExpected.names;
    }
  }

  /** Two sets of rows have the same digest if `differences` finds none between them, and their lifetimes and restarted ids are exactly equal. */
  digest(given: readonly Row[]): string {
    return digestOf(sum(this.named(given).rows).map((row) => row.count + textOf(row)));
  }

  /** A name for each generated id in the rows, which is the same in each trial that has the same outcome. */
  idNames(given: readonly Row[]): ReadonlyMap<string, string> {
    return this.named(given).names;
  }

  private named(given: readonly Row[]): Masked {
    const rows = this.compared(given);
    let masked = this.masked(rows, new Map());
    for (let round = 0; round < NAMING_ROUNDS; round++) masked = this.masked(rows, masked.names);
    return masked;
  }

  /** The rows without accepted data, and without the repeats of a request that differ from it only in noise. */
  private compared(given: readonly Row[]): readonly Row[] {
    const { accepted, noise } = this;
    const rows = given.flatMap((row) => accepted.applyToRow(row) ?? []);
    return uniqueBy(rows, (row) =>
      row.identity === undefined ? {} : row.identity + textOf(noise.mask(row, () => '')),
    );
  }

  /** Masks the rows' noise, and replaces their ids by `names`. Also returns the names for the next round. */
  private masked(given: readonly Row[], names: ReadonlyMap<string, string>, renamesRestarted = false): Masked {
    const { noise } = this;
    const restartedIds = renamesRestarted ? restartedIdsIn(given) : undefined;
    /** For each id: the rows and paths at which it occurs. Their digest is its next name. */
    const uses = new Map<string, string[]>();
    const rows = given.map((row) => {
      const ids: (readonly [id: string, path: string])[] = [];
      const flat = noise.mask(
        row,
        ({ text, path }) => {
          ids.push([text, path]);
          return names.get(text) ?? '<new>';
        },
        restartedIds,
      );
      if (ids.length > 0) {
        const digest = digestOf([textOf(flat)]);
        for (const [id, path] of ids) append(uses, id, digest + path + row.count);
      }
      return { ...flat, row, count: row.count };
    });
    return { rows, names: new Map([...uses].map(([id, places]) => [id, `<new ${digestOf(places).slice(0, 6)}>`])) };
  }
}

/** Merges equal rows by adding their counts, and drops those that cancel out. */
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
