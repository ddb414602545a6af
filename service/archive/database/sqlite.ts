import { closeSync, mkdirSync, openSync, rmSync, statSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import type * as Sqlite from 'node:sqlite';
import { diskSpaceOf } from '../../../runtime/node/directory/space.js';
import { inTransaction, withoutNul, type Database, type SqlValue } from './sql.js';
import { IS_WINDOWS, moveSync } from '../../../runtime/node/platform.js';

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

/** The low byte of SQLite's error code names the kind of error. */
function primaryCodeOf(error: unknown): number {
  return ((error as { readonly errcode?: number }).errcode ?? 0) & 0xff;
}

/** Throws in a simulated process, and if Node was built without SQLite. The scheduler then runs without an archive. */
export function loadSqlite(): typeof Sqlite {
  return createRequire(import.meta.url)('node:sqlite') as typeof Sqlite;
}

export class SqliteDatabase implements Database {
  readonly dialect = 'sqlite';
  readonly #connection: Sqlite.DatabaseSync;
  readonly #statements = new Map<string, Sqlite.StatementSync>();
  readonly #inode: number;

  constructor(private readonly file: string) {
    mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
    // Inputs may hold secrets. SQLite gives its other files the same mode.
    closeSync(openSync(file, 'a', 0o600));
    this.#inode = statSync(file).ino;
    this.#connection = new (loadSqlite().DatabaseSync)(file, { timeout: 5_000 });
    try {
      this.#connection.exec(SETTINGS);
    } catch (error) {
      this.#connection.close();
      throw this.#explained(error);
    }
  }

  async query<Row>(sql: string, parameters: readonly SqlValue[] = []): Promise<Row[]> {
    try {
      return this.#prepared(sql).all(...parameters.map(withoutNul)) as Row[];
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

  /** In WAL mode, even an idle connection holds a lock, so leaving that mode fails while there is another. */
  async isInUse(): Promise<boolean> {
    try {
      this.#connection.exec('PRAGMA busy_timeout = 0; PRAGMA journal_mode = DELETE');
      return false;
    } catch (error) {
      return primaryCodeOf(error) === SQLITE_BUSY;
    }
  }

  async close(): Promise<void> {
    if (this.#connection.isOpen) this.#connection.close();
  }

  #isInPlace(): boolean {
    return statSync(this.file, { throwIfNoEntry: false })?.ino === this.#inode;
  }

  #prepared(sql: string): Sqlite.StatementSync {
    const known = this.#statements.get(sql);
    if (known !== undefined) return known;
    if (this.#statements.size === STATEMENTS_MAX) this.#statements.clear();
    const statement = this.#connection.prepare(sql);
    this.#statements.set(sql, statement);
    return statement;
  }

  /** Adds the file name to an error. A damaged file is moved away, so that the next connection creates a new one. */
  #explained(error: unknown): Error {
    const { message } = error as Error;
    if (!DAMAGED.has(primaryCodeOf(error)) || !this.#isInPlace()) return new Error(`${this.file}: ${message}`);
    // On Windows, SQLite opens its files so that they cannot be renamed.
    if (IS_WINDOWS) void this.close();
    moveSync(this.file, `${this.file}.damaged`);
    for (const suffix of ['-wal', '-shm']) rmSync(this.file + suffix, { force: true });
    return new Error(`${this.file} is damaged (${message}), and was renamed to ${this.file}.damaged`);
  }
}
