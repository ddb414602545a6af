import type { Session } from '../../../database/session.js';
import type { TableUse } from '../../access/records.js';

/** An OK packet that reports no changed row, or an error. */
const CHANGED_NOTHING = /^[^]{4}(\0\0|\xff)/;
/** The statements that can commit earlier writes. */
const COMMITS = /^(COMMIT|BEGIN|START|SET|UNLOCK|XA)\b/;
const NONE: ReadonlySet<string> = new Set();

/** When statements that opened a table for writing last replied, on the wall clock. */
export interface WriteTimes {
  /** Any such statement, or its commit. Even a `SELECT` may write, through a function. */
  readonly possibleMs?: number;
  /** A statement that has probably changed rows, unlike a poller that finds nothing. */
  readonly likelyMs?: number;
}

/** The tables that the application's sessions have opened for writing, since a MariaDB node started. */
export class WrittenTables {
  readonly times = new Map<string, WriteTimes>();
  /** Called after each statement that may have written. */
  onWrite: (() => void) | undefined;
  /** By session: the tables of the running statement. */
  private readonly running = new Map<number, Set<string>>();
  /** By session: the tables of its statements since the last commit. */
  private readonly uncommitted = new Map<number, ReadonlySet<string>>();

  add(name: string): void {
    this.times.set(name, this.times.get(name) ?? {});
  }

  open(session: number, tables: readonly TableUse[]): void {
    for (const { name } of tables.filter(({ mode }) => mode !== 'read')) {
      this.add(name);
      this.running.set(session, (this.running.get(session) ?? new Set()).add(name));
    }
  }

  reply({ id, statement = '' }: Session, bytes: string, wallMs: number): void {
    const own = this.running.get(id) ?? NONE;
    const commits = COMMITS.test(statement);
    if (own.size === 0 && !commits) return;
    const all = own.union(this.uncommitted.get(id) ?? NONE);
    this.running.delete(id);
    this.uncommitted.set(id, commits ? own : all);
    const isIdle =
      statement.startsWith('SELECT ') || (/^(INSERT|UPDATE|DELETE) /.test(statement) && CHANGED_NOTHING.test(bytes));
    for (const name of commits ? all : own) {
      const isLikely = own.has(name) && !isIdle;
      this.times.set(name, { ...this.times.get(name), possibleMs: wallMs, ...(isLikely && { likelyMs: wallMs }) });
      this.onWrite?.();
    }
  }
}
