import { Worker } from 'node:worker_threads';
import { plainSizeBytes } from '../../protocols/store/index.js';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import type { Plain } from '../../runtime/schema/data.js';
import { findPackageFile, missingFilesMessage } from '../packaging/package-files.js';
import type { Location } from './database/connection.js';
import type { Call } from './database/operations.js';
import type { ThreadRequest, ThreadResponse } from './database/worker.js';

const ENTRY = 'dist/service/archive/database/worker.js';
/** Further calls are rejected while this much is waiting, so a stalled database cannot exhaust the node's memory. */
const WAITING_MAX = 256;
const WAITING_BYTES_MAX = 64_000_000;
const CLOSE_TIMEOUT_MS = 3_000;

/** The archive cannot work in this process, so trying again is useless. */
export class ArchiveNotLoaded extends Error {}

type Waiting = { readonly bytes: number; resolve(result: unknown): void; reject(error: Error): void };

/** The thread that holds the archive's database connection. It starts with the first call, and again after a crash. */
export class ArchiveThread {
  /** If set, calls are rejected unless the archive belongs to this store. */
  storeId: string | undefined;
  readonly #waiting = new Map<number, Waiting>();
  #worker: Worker | undefined;
  #lastId = 0;
  #refusal: Error | undefined;

  constructor(private readonly location: Location) {}

  readonly call = ((name, ...args) =>
    new Promise((resolve, reject) => {
      if (this.#refusal !== undefined) throw this.#refusal;
      const waitingBytes = [...this.#waiting.values()].reduce((sum, { bytes }) => sum + bytes, 0);
      if (this.#waiting.size >= WAITING_MAX || waitingBytes > WAITING_BYTES_MAX)
        throw new Error('too many requests are waiting for the database');
      const worker = (this.#worker ??= this.#start());
      const id = ++this.#lastId;
      worker.postMessage({ id, name, args, storeId: this.storeId } satisfies ThreadRequest);
      this.#waiting.set(id, { bytes: plainSizeBytes(args as Plain), resolve, reject });
    })) as Call;

  /** Waits briefly for the calls in flight. */
  async close(): Promise<void> {
    this.#refusal ??= new Error('the node is stopping');
    const worker = this.#worker;
    if (worker === undefined) return;
    const timer = setTimeout(() => void worker.terminate(), CLOSE_TIMEOUT_MS);
    const exited = new Promise((resolve) => worker.once('exit', resolve));
    worker.postMessage(null satisfies ThreadRequest);
    await exited;
    clearTimeout(timer);
  }

  #start(): Worker {
    const worker = this.#spawn();
    let crash = 'the thread has exited';
    worker.on('message', (response: ThreadResponse) => this.#receive(response));
    worker.on('error', ({ message }: Error) => (crash = `the thread has crashed: ${message}`));
    worker.on('exit', () => {
      this.#worker = undefined;
      for (const { reject } of this.#waiting.values()) reject(this.#refusal ?? new Error(crash));
      this.#waiting.clear();
    });
    return worker;
  }

  #spawn(): Worker {
    try {
      const entry = findPackageFile(ENTRY);
      if (entry === undefined) throw new Error(missingFilesMessage('the archive'));
      // The thread must not inherit the application's flags, such as --input-type or a loader.
      const resourceLimits = { maxYoungGenerationSizeMb: 8 };
      return new Worker(entry, { workerData: this.location, execArgv: [], resourceLimits });
    } catch (error) {
      throw (this.#refusal = new ArchiveNotLoaded((error as Error).message));
    }
  }

  #receive(response: ThreadResponse): void {
    if ('cannotLoad' in response) return void (this.#refusal = new ArchiveNotLoaded(response.cannotLoad));
    const waiting = this.#waiting.get(response.id);
    this.#waiting.delete(response.id);
    if ('error' in response) waiting?.reject(new Error(response.error));
    else waiting?.resolve(response.result);
  }
}
