import type { Dirent } from 'node:fs';
import type { Process } from '../process.js';
import { toOptions, toPath } from './arguments.js';
import { readdir } from './path-operations.js';
import { call, runAsync, runPromise, runSync, type Steps } from './steps.js';
import type { SystemCalls } from './system-calls.js';

type Done<T> = (error: unknown, value?: T) => void;

/** `fs.Dir`. It lists the entries that the directory had when it was opened. */
export class Dir {
  readonly #process: Process;
  /** The remaining entries, last first. Undefined once the directory is closed. */
  #entries: Dirent[] | undefined;

  constructor(
    process: Process,
    readonly path: string,
    entries: readonly Dirent[],
  ) {
    this.#process = process;
    this.#entries = entries.toReversed();
  }

  read(done?: Done<Dirent | null>): Promise<Dirent | null> | undefined {
    return this.#run('dir.read', this.#read(), done);
  }

  readSync(): Dirent | null {
    return runSync(this.#process, this.#read());
  }

  close(done?: Done<void>): Promise<void> | undefined {
    return this.#run('dir.close', this.#close(), done);
  }

  closeSync(): void {
    runSync(this.#process, this.#close());
  }

  async *entries(): AsyncGenerator<Dirent> {
    try {
      for (let entry = await this.read(); entry; entry = await this.read()) yield entry;
    } finally {
      await this.close();
    }
  }

  [Symbol.asyncIterator](): AsyncGenerator<Dirent> {
    return this.entries();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    this.#entries = undefined;
  }

  #run<T>(cause: string, steps: Steps<T>, done: Done<T> | undefined): Promise<T> | undefined {
    if (done === undefined) return runPromise(this.#process, cause, steps);
    return void runAsync(this.#process, cause, steps, (value) => done(null, value), done);
  }

  *#read(): Steps<Dirent | null> {
    const entry = this.#openEntries().pop() ?? null;
    return yield* call('memory', 'readdir', [], () => entry);
  }

  #close(): Steps {
    return call('memory', 'closedir', [], () => {
      this.#openEntries();
      this.#entries = undefined;
    });
  }

  #openEntries(): Dirent[] {
    if (this.#entries !== undefined) return this.#entries;
    throw Object.assign(new Error('Directory handle was closed'), { code: 'ERR_DIR_CLOSED' });
  }
}

export function* opendir(calls: SystemCalls, file: unknown, given?: unknown): Steps<Dir> {
  const entries = yield* readdir(calls, file, { ...toOptions(given), withFileTypes: true }, 'opendir');
  return new Dir(calls.process, toPath(file), entries as Dirent[]);
}
