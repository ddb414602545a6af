// Follows one table by comparing its rows with a copy. Triggers would miss the cascades of foreign keys, and TRUNCATE.
import { Buffer } from 'node:buffer';
import { quotedName } from '../../../database/engines/mysql-client.js';
import { ServerError } from '../../../database/server/server.js';
import { parseJson, type Calls, type Row } from '../change-log.js';
import { query } from './session.js';
import type { WriteTimes } from './written-tables.js';

export interface Column {
  readonly name: string;
  readonly type: string;
  readonly isKey: number;
  readonly isGenerated: number;
  readonly isSerial: number;
}

const BINARY = /blob|binary|bit|geometry|point|linestring|polygon/;
const NUMBER = /int$|decimal|float|double|year/;
const ATTEMPTS_MAX = 3;
const ROWS_PER_STATEMENT = 200;

export class TableCopy {
  /** How often each row occurred at the start. A row is a list of SQL literals, which are exact and contain no comma. */
  private original = new Map<string, number>();
  /** How many more of each row there were at the last `read`. */
  private difference = new Map<string, number>();
  /** When each row of `difference` was written. */
  private writtenMs = new Map<string, number | undefined>();
  private readMs = 0;

  /** @param sqlName The quoted names of its database and itself. */
  constructor(
    readonly sqlName: string,
    private readonly columns: readonly Column[],
    private readonly wallMs: () => number,
  ) {}

  *start(): Calls {
    this.original = yield* this.rows();
  }

  /** Whether the table may have changed since it was read. */
  isBehind({ possibleMs = -1 }: WriteTimes): boolean {
    return possibleMs >= this.readMs;
  }

  /** A large table is sampled less often: one row per simulated millisecond. */
  get isSampleDue(): boolean {
    return this.wallMs() - this.readMs >= this.original.size + this.difference.size;
  }

  /** Compares the table with the copy. Returns false if it is dropped, altered or locked. */
  *tryToRead(times: WriteTimes): Calls<boolean> {
    try {
      yield* this.read(times);
      return true;
    } catch (error) {
      if (!(error instanceof ServerError)) throw error;
      return false;
    }
  }

  /**
   * The rows that were added (`count > 0`) or removed, as of the last read.
   * @param hasRestartedIds Then all old rows count as removed, because a new row may have an old one's id by chance.
   */
  changes(name: string, hasRestartedIds: boolean): readonly Row[] {
    const { original, difference, columns } = this;
    const counts = hasRestartedIds
      ? [...new Set([...original.keys(), ...difference.keys()])].flatMap((row) => {
          const old = original.get(row) ?? 0;
          return [-old, old + (difference.get(row) ?? 0)].map((count) => [row, count] as const);
        })
      : [...difference];
    const serial = hasRestartedIds ? columns.find(({ isSerial }) => isSerial) : undefined;
    return counts.flatMap(([row, count]) => {
      if (count === 0) return [];
      const literals = row.split(',');
      const value = Object.fromEntries(columns.map((column, index) => [column.name, shown(literals[index], column)]));
      const writtenMs = this.writtenMs.get(row);
      return {
        ...({ kind: 'table', name, value, count } as const),
        ...(writtenMs !== undefined && { writtenMs }),
        ...(serial && count > 0 && { restartedId: String(value[serial.name]) }),
      };
    });
  }

  /** Restores the rows as of `start`, and checks the result. A periodic job may write meanwhile, so it has several attempts. */
  *undo(): Calls {
    for (let attempt = 1; ; attempt++) {
      yield* this.read({});
      if (this.difference.size === 0) return;
      if (attempt > ATTEMPTS_MAX) throw new ServerError(`the rows of ${this.sqlName} cannot be restored`);
      yield* this.revertDifference();
    }
  }

  private *read({ possibleMs, likelyMs = -1 }: WriteTimes): Calls {
    const { difference: before, writtenMs } = this;
    const [startMs, newMs] = [this.wallMs(), likelyMs >= this.readMs ? likelyMs : possibleMs];
    const counts = yield* this.rows();
    for (const [row, count] of this.original) counts.set(row, (counts.get(row) ?? 0) - count);
    const changed = [...counts].filter(([, count]) => count !== 0);
    this.difference = new Map(changed);
    this.writtenMs = new Map(
      changed.map(([row, count]) => [row, count === before.get(row) ? writtenMs.get(row) : newMs]),
    );
    this.readMs = startMs;
  }

  private *revertDifference(): Calls {
    const { sqlName, columns } = this;
    const stored = columns.flatMap((column, index) => (column.isGenerated ? [] : { ...column, index }));
    const keys = stored.filter(({ isKey }) => isKey);
    const [removals, insertions]: [string[], string[]] = [[], []];
    for (const [row, count] of this.difference) {
      const literals = row.split(',');
      const valueOf = (column: (typeof stored)[number]): string => typed(literals[column.index], column);
      const matches = keys.map((key) => `${quotedName(key.name)} = ${valueOf(key)}`).join(' and ');
      if (count > 0)
        removals.push(`delete from ${sqlName} where ${matches || `${this.rowSql()} = '${row}'`} limit ${count}`);
      const insertion = `insert into ${sqlName} (${stored.map(({ name }) => quotedName(name)).join()}) values (${stored.map(valueOf).join()})`;
      for (let left = -count; left > 0; left--) insertions.push(insertion);
    }
    const statements = [...removals, ...insertions];
    while (statements.length > 0) yield* query(statements.splice(0, ROWS_PER_STATEMENT).join(';'));
  }

  private *rows(): Calls<Map<string, number>> {
    const counts = new Map<string, number>();
    for (const { row } of yield* query<{ row: string | null }>(
      `select ${this.rowSql()} as \`row\` from ${this.sqlName}`,
    )) {
      // A string function gives NULL for a result above `max_allowed_packet`.
      if (row === null || row.includes('large')) throw new ServerError(`a row of ${this.sqlName} has more than 8 MiB`);
      counts.set(row, (counts.get(row) ?? 0) + 1);
    }
    return counts;
  }

  private rowSql(): string {
    const values = this.columns.map(({ name, type }) => {
      // A FLOAT is printed with too few digits.
      const value = type === 'float' ? `${quotedName(name)} + 0e0` : quotedName(name);
      return `if(${value} is null, 'null', ifnull(concat('0x', hex(${BINARY.test(type) ? `binary ${value}` : `convert(${value} using utf8mb4)`})), 'large'))`;
    });
    return `concat_ws(',', ${values.join()})`;
  }
}

function typed(literal = 'null', { type }: Column): string {
  return literal === 'null' ? literal : `${BINARY.test(type) ? '' : '_utf8mb4 '}x'${literal.slice(2)}'`;
}

/** The value as PostgreSQL's `to_json` would give it, which is what the comparison of outcomes expects. */
function shown(literal = 'null', { type }: Column): unknown {
  if (literal === 'null') return null;
  const hex = literal.slice(2).toLowerCase();
  if (BINARY.test(type))
    return hex.length === 32 ? hex.replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-') : `\\x${hex}`;
  const text = Buffer.from(hex, 'hex').toString();
  if (type === 'datetime' || type === 'timestamp') return text.replace(' ', 'T');
  if (NUMBER.test(type)) return parseJson(text.replace(/^0+(?=\d)/, ''));
  // JSON is another name for LONGTEXT.
  if (type !== 'longtext' || !/^[[{]/.test(text)) return text;
  try {
    return parseJson(text);
  } catch {
    return text;
  }
}
