import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import type { ArchivedLogChunk, LogArchive } from '../client/log-archive.js';
import { settledWithin } from '../client/settled-within.js';
import type { Log } from '../log/log.js';
import { logChunksType } from './log-store.js';
import { MemoryLogs } from './memory-logs.js';

/** If the archive takes longer to store chunks, they are kept in memory too. */
export const WRITE_TIMEOUT_MS = 2_000;
const RETRY_MS = 2_000;
const BATCH_LENGTH = 1_000_000;

export interface WritableLogs extends Pick<LogArchive, 'appendLogs'> {
  /** Whether the archive is turned off or cannot be loaded, so that trying again is useless. */
  readonly isAbsent: boolean;
  readonly log: Log;
}

/** Writes logs to the archive. While that fails, they wait in memory, and in `file` across an orderly restart. */
export class LogWriter {
  readonly memory = new MemoryLogs(() => this.#reportLoss('the memory for logs that wait for the archive is full'));
  #timer: NodeJS.Timeout | undefined;
  #hasReportedLoss = false;
  #isClosed = false;

  constructor(
    private readonly archive: WritableLogs | undefined,
    private readonly file: string,
  ) {
    if (this.#hasArchive && existsSync(file)) this.#load();
  }

  /** Never rejects. */
  async write(chunks: readonly ArchivedLogChunk[]): Promise<void> {
    // During an outage, only the retries go to the archive.
    const writing = this.#hasArchive && this.memory.isEmpty && this.archive?.appendLogs(chunks).then(() => true);
    if (writing && (await settledWithin(writing, WRITE_TIMEOUT_MS))) return;
    await this.memory.appendLogs(chunks);
    this.#retryLater();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
    if (!this.#hasArchive || this.memory.isEmpty) return;
    try {
      writeFileSync(this.file, JSON.stringify(this.memory.oldest(Infinity)), { mode: 0o600, flush: true });
    } catch (error) {
      this.#reportLoss((error as Error).message);
    }
  }

  get #hasArchive(): boolean {
    return this.archive?.isAbsent === false;
  }

  #load(): void {
    try {
      const chunks = JSON.parse(readFileSync(this.file, 'utf8')) as readonly ArchivedLogChunk[];
      if (logChunksType.check(chunks, 'chunks') !== undefined) throw new TypeError('not a list of chunks');
      void this.memory.appendLogs(chunks);
    } catch {
      this.#reportLoss(`${this.file} is damaged or cannot be read`);
    }
    this.#retryLater();
  }

  #retryLater(): void {
    if (this.#hasArchive && !this.#isClosed) this.#timer ??= setTimeout(() => void this.#retry(), RETRY_MS).unref();
  }

  async #retry(): Promise<void> {
    try {
      while (!this.memory.isEmpty) {
        const chunks = this.memory.oldest(BATCH_LENGTH);
        await this.archive!.appendLogs(chunks);
        this.memory.delete(chunks);
      }
      this.#hasReportedLoss = false;
      rmSync(this.file, { force: true });
    } catch {
      // The archive reports its own failure.
    }
    this.#timer = undefined;
    if (!this.memory.isEmpty) this.#retryLater();
  }

  /** Warns once for each outage. */
  #reportLoss(reason: string): void {
    if (this.#hasArchive && !this.#hasReportedLoss) this.archive?.log('warn', 'run-logs-lost', { reason });
    this.#hasReportedLoss = true;
  }
}
