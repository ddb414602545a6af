import { Worker } from 'node:worker_threads';
import { ThreadHeapLimit } from '../../runtime/node/heap/heap-limits.js';
import { NO_NODE, RunPosition } from './run-position.js';
import type { ThreadResponse, ThreadRequest } from './thread-messages.js';

/**
 * A simulation worker thread crashed, hung or failed. `nodeIndex` is the node that the thread was running, or -1.
 * `step` is that node's last step, or 0 if no step had started.
 */
export class ThreadFailure extends Error {
  constructor(
    message: string,
    readonly nodeIndex: number,
    readonly step: number,
  ) {
    super(message);
    this.name = 'ThreadFailure';
  }
}

interface Waiting {
  resolve(response: ThreadResponse): void;
  reject(error: Error): void;
}

/** One reusable worker thread. It handles one request at a time. */
export class SimulationThread {
  private readonly worker: Worker;
  private readonly position = new RunPosition();
  private waiting: Waiting | undefined;
  private death: string | undefined;

  /** @param memoryMb The heap limit. Default: Node's own limit. */
  constructor(memoryMb?: number) {
    this.position.enterNode(NO_NODE);
    const limit = memoryMb === undefined ? undefined : new ThreadHeapLimit(memoryMb);
    this.worker = new Worker(new URL('./worker.js', import.meta.url), {
      workerData: { position: this.position.memory },
      ...(limit && { resourceLimits: limit.resourceLimits }),
    });
    if (limit !== undefined) this.worker.once('online', limit.release).once('exit', limit.release);
    this.worker.unref();
    this.worker.on('message', (response: ThreadResponse) => this.settle(response));
    this.worker.on('error', (error: Error) => this.die(`crashed: ${error.message}`));
    this.worker.on('exit', (code) => this.die(`exited with code ${code}`));
  }

  get isUsable(): boolean {
    return this.death === undefined && this.waiting === undefined;
  }

  /** See `Position.compileMs`. */
  get compileMs(): number {
    return this.position.read().compileMs;
  }

  /** Creates a failure that points to the node which the thread is currently running. */
  failure(message: string): ThreadFailure {
    const { nodeIndex, step } = this.position.read();
    return new ThreadFailure(message, nodeIndex, step);
  }

  /** Rejects with `ThreadFailure` if the thread dies or the request fails. */
  ask(request: ThreadRequest): Promise<ThreadResponse> {
    return new Promise((resolve, reject) => {
      if (this.death !== undefined) return reject(this.failure(this.death));
      if (this.waiting !== undefined) return reject(new Error('a simulation thread takes one request at a time'));
      this.waiting = { resolve, reject };
      // The thread keeps the process alive only while a request is pending.
      this.worker.ref();
      this.worker.postMessage(request);
    });
  }

  async terminate(): Promise<void> {
    // Mark the thread as dead before awaiting, so that it is not reused in the meantime.
    this.death ??= 'was terminated';
    await this.worker.terminate();
  }

  private settle(response: ThreadResponse): void {
    const { waiting } = this;
    this.waiting = undefined;
    this.worker.unref();
    if (response.kind === 'failed') waiting?.reject(this.failure(response.text));
    else waiting?.resolve(response);
  }

  private die(reason: string): void {
    this.death ??= reason;
    const { waiting } = this;
    this.waiting = undefined;
    waiting?.reject(this.failure(this.death));
  }
}
