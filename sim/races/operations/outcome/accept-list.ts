import { POSITION, withoutColumns, type Row } from '../../changes/change-log.js';
import { operationsIn, pairsWithin, spellingsOf } from './check-names.js';

/**
 * The entries of the `accept` option, which name findings and data to ignore: `pay + refund: orders`, `users.seen_at` or `rate:*`. It
 * remembers which of them have matched something, so that a misspelt one can be reported.
 */
export class AcceptList {
  private readonly patterns = new Map<string, RegExp>();
  private readonly used = new Set<string>();

  constructor(entries: readonly string[]) {
    for (const entry of entries) this.add(entry);
  }

  get entries(): readonly string[] {
    return [...this.patterns.keys()];
  }

  get unused(): readonly string[] {
    return this.entries.filter((entry) => !this.used.has(entry));
  }

  /** In an entry, `*` matches any text. All other characters match themselves. */
  add(entry: string): void {
    const source = entry.split(/\*+/).map(RegExp.escape).join('.*');
    this.patterns.set(entry, new RegExp(`^${source}$`, 's'));
  }

  delete(entry: string): void {
    this.patterns.delete(entry);
  }

  /** Returns whether all findings of a check are accepted. `name` has a form such as `a + b` or `a interrupted`. */
  applyToFinding(name: string): boolean {
    // `order*` is meant for tables, and must not hide the findings of an operation called `order`.
    return this.useEntries(namesCovering(name), (entry) => / \+ | (interrupted|delayed|repeated)$/.test(entry));
  }

  /** Returns whether one part of a finding is accepted, such as `a + b: items.stock` or `a: assertions`. */
  applyToPart(given: string): boolean {
    const [name = '', part] = given.split(/: (.*)/s);
    const names = namesCovering(name).map((each) => `${each}: ${part}`);
    // A third request may read the wrong data of a race that is accepted for a pair, or fail an accepted assertion.
    const isOfPair = (entry: string): boolean =>
      pairsWithin(name).some(
        (pair) => entry.startsWith(`${pair}: `) || entry === `${operationsIn(pair)[0]}: assertions`,
      );
    return (
      this.useEntries(names, (entry) => entry.includes(': ')) || (part === 'responses' && this.entries.some(isOfPair))
    );
  }

  /** Returns whether a whole table, key or other target of a write is accepted. */
  applyToName(name: string): boolean {
    return this.useEntries([name]);
  }

  /** Returns the row without its accepted columns, or undefined if all of it is accepted. */
  applyToRow(row: Row): Row | undefined {
    if (this.patterns.size === 0 || row.kind === 'result') return row;
    if (this.applyToName(row.name)) return undefined;
    const isAccepted = (column: string): boolean =>
      this.useEntries([`${row.name}.${column}`], (entry) => entry.includes('.'));
    // The order of a list means nothing without its values.
    return withoutColumns(row, (column) => isAccepted(column) || (column === POSITION && isAccepted('value')));
  }

  /** Marks the entries that match one of the names as used, and returns whether there are any. */
  private useEntries(names: readonly string[], applies: (entry: string) => boolean = () => true): boolean {
    const candidates = [...this.patterns].filter(([entry]) => applies(entry));
    const found = candidates.filter(([, pattern]) => names.some((name) => pattern.test(name)));
    for (const [entry] of found) this.used.add(entry);
    return found.length > 0;
  }
}

/** What is accepted for a pair is accepted for the triples that contain it. */
function namesCovering(name: string): readonly string[] {
  return [...spellingsOf(name), ...pairsWithin(name)];
}
