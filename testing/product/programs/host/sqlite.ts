// Replaces the archive's native SQLite driver with SQLite's WebAssembly build, which runs on the simulated disk.
import { closeSync, fsyncSync, openSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname } from 'node:path';
import type * as Sqlite from 'node-sqlite3-wasm';

const { Database } = createRequire(import.meta.url)('node-sqlite3-wasm') as typeof Sqlite;

export class DatabaseSync {
  readonly #database: Sqlite.Database;

  constructor(file: string) {
    // This build locks with a folder, which a crash leaves behind. It has no shared memory, so WAL needs an exclusive lock.
    rmSync(`${file}.lock`, { recursive: true, force: true });
    this.#database = new Database(file);
    this.exec('PRAGMA locking_mode = EXCLUSIVE; PRAGMA journal_mode = WAL; SELECT * FROM sqlite_schema');
    // The native build syncs the folder when it creates the WAL.
    const folder = openSync(dirname(file), 'r');
    fsyncSync(folder);
    closeSync(folder);
  }

  get isOpen(): boolean {
    return this.#database.isOpen;
  }

  exec(sql: string): void {
    this.#database.exec(sql);
  }

  prepare(sql: string): object {
    const all = (...values: Sqlite.JSValue[]): unknown[] => this.#database.all(sql, values);
    return { all, run: all, get: () => all()[0] };
  }

  close(): void {
    this.#database.close();
  }
}
