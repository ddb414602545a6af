import type { Session } from '../../../database/session.js';
import type { TableUse } from '../../access/records.js';

/** An OK packet that reports no changed row, or an error. */
const CHANGED_NOTHING = /^[^]{4}(\0\0|\xff)/;

/** The tables that the application's sessions have opened for writing, since a MariaDB node started. */
export class WrittenTables {
  /** For each table: when a statement last changed it, on the wall clock, if one has. */
  readonly writtenMs = new Map<string, number | undefined>();
  /** By session: the tables of the running statement. */
  private readonly running = new Map<number, Set<string>>();

  add(name: string): void {
    this.writtenMs.set(name, this.writtenMs.get(name));
  }

  open(session: number, tables: readonly TableUse[]): void {
    for (const { name } of tables.filter(({ mode }) => mode !== 'read')) {
      this.add(name);
      this.running.set(session, (this.running.get(session) ?? new Set()).add(name));
    }
  }

  reply({ id, statement = '' }: Session, bytes: string, wallMs: number): void {
    const tables = this.running.get(id);
    if (tables === undefined) return;
    this.running.delete(id);
    // A poller that finds nothing must not make the table's rows look new.
    const isIdle =
      statement.startsWith('SELECT ') || (/^(INSERT|UPDATE|DELETE) /.test(statement) && CHANGED_NOTHING.test(bytes));
    if (!isIdle) for (const name of tables) this.writtenMs.set(name, wallMs);
  }
}
