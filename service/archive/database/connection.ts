import { OPERATIONS, type OperationName } from './operations.js';
import { connectPostgresql, loadPostgresql } from './postgresql.js';
import { prepareTables, requireOwner } from './schema.js';
import type { Database } from './sql.js';
import { loadSqlite, SqliteDatabase } from './sqlite.js';

/** Where an archive is: in PostgreSQL if `url` is set, and otherwise in the SQLite `file`. */
export type Location = {
  readonly cluster: string;
  readonly file: string;
  readonly url?: string | undefined;
  /** A restore's connection does not count as a use of the archive. */
  readonly isRestore?: boolean;
};

/** Runs operations one at a time. It connects when needed, and starts with a new connection after any error. */
export class Connection {
  readonly #connect: () => Promise<Database>;
  readonly #cluster: string;
  #db: Database | undefined;
  /** The store id that this connection has compared with the owner. */
  #checkedId: string | undefined;
  #last: Promise<unknown> = Promise.resolve();

  /** Throws if the database's driver cannot be loaded. */
  constructor({ cluster, file, url, isRestore }: Location) {
    this.#cluster = cluster;
    if (url === undefined) {
      loadSqlite();
      this.#connect = async () => new SqliteDatabase(file);
    } else {
      const library = loadPostgresql();
      this.#connect = () => connectPostgresql(library, url, isRestore);
    }
  }

  /** With a `storeId`, rejects unless the archive belongs to that store. */
  run(name: OperationName, args: readonly unknown[], storeId?: string): Promise<unknown> {
    const operation = OPERATIONS[name] as (db: Database, ...args: readonly unknown[]) => Promise<unknown>;
    return this.#inTurn(async () => {
      try {
        if (this.#db === undefined) await prepareTables((this.#db = await this.#connect()), this.#cluster);
        if (storeId !== undefined && storeId !== this.#checkedId) await requireOwner(this.#db, storeId);
        this.#checkedId = storeId;
        return await operation(this.#db, ...args);
      } catch (error) {
        await this.#disconnect();
        throw error;
      }
    });
  }

  close(): Promise<void> {
    return this.#inTurn(() => this.#disconnect());
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#last.then(work);
    this.#last = result.catch(() => undefined);
    return result;
  }

  async #disconnect(): Promise<void> {
    await this.#db?.close().catch(() => undefined);
    this.#db = this.#checkedId = undefined;
  }
}
