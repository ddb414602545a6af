// The change log of PostgreSQL. Each kind of data has a module in this folder. `catalogs.ts` notices all other writes.
import type { DatabaseParams } from '../../../database/params.js';
import { parseJson, uncompared, type Calls, type ChangeLog, type Row } from '../change-log.js';
import { ServerError } from '../../../database/server/server.js';
import { COMPARE_CATALOGS, INSTALL_CATALOGS, readUncompared, startCatalogs } from './catalogs.js';
import { COMPARE_COPIES, INSTALL_COPIES, READ_COPIES, UNDO_COPIES } from './copies.js';
import { Notifications } from './notifications.js';
import { installSequences, READ_SEQUENCES, sequenceRow, undoSequences, type Move } from './sequences.js';
import { connect, query } from './session.js';
import { INSTALL_TABLES, READ_TABLES, UNDO_TABLES } from './tables.js';

const OTHER_DATABASES = `select datname from pg_database
  where datallowconn and not datistemplate and datname <> current_database() order by 1`;
const READ_ROWS = `${READ_TABLES} union all ${READ_COPIES} order by 1, 2`;

/** A row of `READ_ROWS`. `shown` is the changed row as JSON, and `count` is negative if it was removed. */
type ChangedRow = { name: string; shown: string; count: number; writtenMs: number | null };

export class PostgresLog implements ChangeLog {
  /**
   * For each database of the server: the ids of the sequences that `undo` must reset. The key also names the database's
   * session.
   */
  private readonly resetIdsByDatabase = new Map<string, readonly number[]>();
  private readonly notifications = new Notifications();
  /** The name of something that has changed and cannot be restored. */
  private irreversibleChange: string | undefined;

  constructor(private readonly params: DatabaseParams) {}

  *start(skippedIds: number): Calls {
    const { user, database } = this.params;
    yield* this.install(database, skippedIds);
    yield* this.notifications.start(user, database);
    for (const { datname } of yield* query<{ datname: string }>(database, OTHER_DATABASES))
      yield* this.install(datname, skippedIds);
    for (const name of this.resetIdsByDatabase.keys()) yield* query(name, startCatalogs(name === database));
  }

  *read(isPlain: boolean): Calls<readonly Row[]> {
    let rows = isPlain ? [] : yield* this.notifications.take();
    for (const database of this.resetIdsByDatabase.keys()) {
      const prefix = database === this.params.database ? '' : `${database}.`;
      if (!isPlain) yield* query(database, COMPARE_COPIES + COMPARE_CATALOGS);
      const changes = yield* this.changesIn(database);
      rows = rows.concat(changes.map((row) => ({ ...row, name: prefix + row.name.replaceAll('"', '') })));
    }
    return rows;
  }

  *undo(): Calls {
    if (this.irreversibleChange !== undefined)
      throw new ServerError(`the change of ${this.irreversibleChange} cannot be undone`);
    for (const [database, resetIds] of this.resetIdsByDatabase)
      yield* query(database, UNDO_TABLES + UNDO_COPIES + undoSequences(resetIds));
  }

  private *install(database: string, skippedIds: number): Calls {
    yield* connect(database, this.params.user, database);
    const parts = [INSTALL_TABLES, INSTALL_CATALOGS, INSTALL_COPIES, installSequences(skippedIds)];
    yield* query(database, `create schema orrery; ${parts.join('')}`);
    // These run after each trial, and take longer to plan than to run.
    yield* query(
      database,
      `prepare changed_rows as ${READ_ROWS}; prepare moves as ${READ_SEQUENCES};
      prepare uncompared as ${readUncompared(database === this.params.database)}`,
    );
    this.resetIdsByDatabase.set(database, []);
  }

  /** Reads the changes of one database, and notes for `undo` which sequences to reset and what cannot be restored. */
  private *changesIn(database: string): Calls<readonly Row[]> {
    const changed = (yield* query<ChangedRow>(database, 'execute changed_rows')).map(
      ({ name, shown, count, writtenMs }): Row => ({
        kind: 'table',
        name,
        value: parseJson(shown),
        count,
        ...(writtenMs !== null && { writtenMs }),
      }),
    );
    const moves = (yield* query<Move>(database, 'execute moves')).flatMap((move) => {
      const row = sequenceRow(move, changed);
      return row === undefined ? [] : { id: move.id, row };
    });
    this.resetIdsByDatabase.set(
      database,
      moves.map(({ id }) => id),
    );
    const others = yield* query<{ name: string }>(database, 'execute uncompared');
    this.irreversibleChange ??= others[0]?.name;
    return [...changed, ...moves.map(({ row }) => row), ...others.map(({ name }) => uncompared(name))];
  }
}
