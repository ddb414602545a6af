// Replaces the archive's native SQLite driver with SQLite's WebAssembly build, which runs on the simulated disk.
import { closeSync, fsyncSync, openSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import type * as Sqlite from 'node-sqlite3-wasm';

const { Database } = createRequire(import.meta.url)('node-sqlite3-wasm') as typeof Sqlite;

const SQLITE_NOTADB = 26;

export class DatabaseSync {
  readonly #database: Sqlite.Database;
  readonly #statements = new Map<string, Sqlite.Statement>();
  #isPrepared = false;

  constructor(private readonly file: string) {
    // This build locks with a folder, which a crash leaves behind.
    rmSync(`${file}.lock`, { recursive: true, force: true });
    this.#database = new Database(file);
  }

  get isOpen(): boolean {
    return this.#database.isOpen;
  }

  exec(sql: string): void {
    if (!this.#isPrepared) this.#prepareFile();
    this.#database.exec(sql);
  }

  prepare(sql: string): object {
    const all = (...values: Sqlite.JSValue[]): unknown[] => this.#all(sql, values);
    return { all, run: all, get: () => all()[0] };
  }

  close(): void {
    for (const statement of this.#statements.values()) statement.finalize();
    this.#database.close();
  }

  #all(sql: string, values: Sqlite.JSValue[]): unknown[] {
    const statement = this.#statements.get(sql) ?? this.#database.prepare(sql);
    this.#statements.set(sql, statement);
    try {
      return statement.all(values);
    } catch (error) {
      // This build cannot run a statement again after it has failed.
      this.#statements.delete(sql);
      statement.finalize();
      throw error;
    }
  }

  /** Like the native build, reads the file only for the first statement. */
  #prepareFile(): void {
    try {
      // This build has no shared memory, so WAL needs an exclusive lock.
      this.#database.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; SELECT * FROM sqlite_schema');
    } catch (error) {
      // Its errors have no code, and only a damaged file can fail here.
      throw Object.assign(error as Error, { errcode: SQLITE_NOTADB });
    }
    // The native build syncs the folder when it creates the WAL.
    const folder = openSync(dirname(this.file), 'r');
    fsyncSync(folder);
    closeSync(folder);
    this.#isPrepared = true;
  }
}
