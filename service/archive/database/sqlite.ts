import { closeSync, mkdirSync, openSync, rmSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { isMainThread } from 'node:worker_threads';
import type * as Sqlite from '@photostructure/sqlite';
import { diskSpaceOf } from '../../../runtime/node/directory/space.js';
import { requireInstalled } from '../../packaging/package-files.js';
import { inTransaction, withoutNul, type Database, type SqlValue } from './sql.js';
import { IS_WINDOWS, moveSync } from '../../../runtime/node/platform.js';

const PACKAGE = '@photostructure/sqlite';
const STATEMENTS_MAX = 500;

const SETTINGS = `
  PRAGMA auto_vacuum = INCREMENTAL;
  PRAGMA journal_mode = WAL;
  -- The store may drop a run as soon as it is committed here, so a commit must survive a power failure.
  PRAGMA synchronous = FULL;
  -- On macOS, a plain fsync leaves the data in the drive's cache.
  PRAGMA fullfsync = ON;
  PRAGMA cache_size = -16000;
  PRAGMA wal_autocheckpoint = 8000;
  PRAGMA journal_size_limit = 64000000;`;

const SQLITE_BUSY = 5;
/** SQLITE_CORRUPT and SQLITE_NOTADB. */
const DAMAGED = new Set([11, 26]);
/** A full disk or a lock usually fails one of these statements. With `run()`, the error has a code and needs no check. */
const TRANSACTION_CONTROL = /^(BEGIN|COMMIT|ROLLBACK)/;

/** The package is optional, so the published declarations must not name its types. */
export interface SqliteLibrary {
  readonly DatabaseSync: unknown;
}

type SqliteError = Error & { readonly errcode?: number };

export function loadSqlite(): SqliteLibrary {
  try {
    return requireInstalled(PACKAGE) as SqliteLibrary;
  } catch (error) {
    const [reason] = (error as Error).message.split('\n');
    throw new Error(`cannot load ${PACKAGE} (${reason}); install Orrery with its optional dependencies`);
  }
}

export class SqliteDatabase implements Database {
  readonly dialect = 'sqlite';
  readonly #connection: Sqlite.DatabaseSyncInstance;
  readonly #statements = new Map<string, Sqlite.StatementSyncInstance>();
  readonly #inode: number;

  constructor(
    library: SqliteLibrary,
    private readonly file: string,
  ) {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    // Inputs may hold secrets. SQLite gives its other files the same mode.
    closeSync(openSync(file, 'a', 0o600));
    this.#inode = statSync(file).ino;
    this.#connection = new (library as typeof Sqlite).DatabaseSync(file, { timeout: 5_000 });
    try {
      this.#connection.exec(SETTINGS);
    } catch (error) {
      this.#connection.close();
      throw this.#explained(error);
    }
  }

  async query<Row>(sql: string, parameters: readonly SqlValue[] = []): Promise<Row[]> {
    try {
      const statement = this.#prepared(sql);
      if (!TRANSACTION_CONTROL.test(sql)) return statement.all(...parameters.map(withoutNul)) as Row[];
      statement.run();
      return [];
    } catch (error) {
      throw this.#explained(error);
    }
  }

  transaction<T>(work: () => Promise<T>): Promise<T> {
    // SQLite would keep writing to a deleted file.
    if (!this.#isInPlace()) return Promise.reject(new Error(`${this.file} was deleted; a new archive replaces it`));
    return inTransaction(this, 'BEGIN IMMEDIATE', work);
  }

  requireSpace(): void {
    const { freeBytes: free, reservedBytes: reserved } = diskSpaceOf(dirname(this.file));
    if (free >= reserved) return;
    const megabytes = (bytes: number): number => Math.round(bytes / 1e6);
    throw new Error(
      `the disk of ${this.file} has ${megabytes(free)} MB free, and the archive leaves ${megabytes(reserved)} MB to the node; free some space, or lower archive.megabytes`,
    );
  }

  async isInUse(): Promise<boolean> {
    return this.#leaveWalMode() === SQLITE_BUSY;
  }

  async close(): Promise<void> {
    if (!this.#connection.isOpen) return;
    // The driver cannot finalize statements, so a closed connection keeps its lock until its thread exits.
    if (isMainThread) this.#leaveWalMode();
    this.#connection.close();
  }

  /** In WAL mode, even an idle connection holds a lock, so this fails while there is another. Returns the error's code. */
  #leaveWalMode(): number {
    try {
      this.#connection.exec('PRAGMA busy_timeout = 0; PRAGMA journal_mode = DELETE');
      return 0;
    } catch (error) {
      return ((error as SqliteError).errcode ?? 0) & 0xff;
    }
  }

  #isInPlace(): boolean {
    return statSync(this.file, { throwIfNoEntry: false })?.ino === this.#inode;
  }

  #prepared(sql: string): Sqlite.StatementSyncInstance {
    const known = this.#statements.get(sql);
    if (known !== undefined) return known;
    if (this.#statements.size === STATEMENTS_MAX) this.#statements.clear();
    const statement = this.#connection.prepare(sql);
    this.#statements.set(sql, statement);
    return statement;
  }

  /** The driver's `all()` reports errors without SQLite's code, so the file itself has to be checked. */
  #failsIntegrityCheck(): boolean {
    const sql = 'PRAGMA integrity_check(1)';
    try {
      // `exec()` has the code of an error, but discards the result.
      this.#connection.exec(sql);
      return (this.#connection.prepare(sql).get() as { integrity_check: string }).integrity_check !== 'ok';
    } catch (error) {
      return DAMAGED.has(((error as SqliteError).errcode ?? 0) & 0xff);
    }
  }

  /** Adds the file name to an error. A damaged file is moved away, so that the next connection creates a new one. */
  #explained(error: unknown): Error {
    const { message, errcode } = error as SqliteError;
    const isDamaged = errcode === undefined ? this.#failsIntegrityCheck() : DAMAGED.has(errcode & 0xff);
    if (!isDamaged || !this.#isInPlace()) return new Error(`${this.file}: ${message}`);
    // On Windows, SQLite opens its files so that they cannot be renamed.
    if (IS_WINDOWS) void this.close();
    moveSync(this.file, `${this.file}.damaged`);
    for (const suffix of ['-wal', '-shm']) rmSync(this.file + suffix, { force: true });
    return new Error(`${this.file} is damaged (${message}), and was renamed to ${this.file}.damaged`);
  }
}
