import type { Reply, Request, Simulator } from '../replay/worker.js';

/** How the page gets the details of a run. */
export type SimulatorAccess = Pick<SimulatorClient, 'ask' | 'end'>;

export class SimulatorClient {
  private readonly url: string;
  private readonly worker: Worker;
  private readonly waiting: { resolve(result: unknown): void; reject(error: Error): void }[] = [];
  private readonly loaded = this.nextResult();
  private failure: Error | undefined;

  constructor(code: string, onProgress: (share: number) => void) {
    this.url = URL.createObjectURL(new Blob([code], { type: 'text/javascript' }));
    this.worker = new Worker(this.url);
    this.worker.onerror = ({ message }) => this.end(message || 'The simulator failed to start in this browser.');
    this.worker.onmessage = ({ data }: MessageEvent<Reply>) => {
      if ('progress' in data) onProgress(data.progress);
      else if ('error' in data) this.waiting.shift()?.reject(new Error(data.error));
      else this.waiting.shift()?.resolve(data.result);
    };
  }

  /** Rejects with the simulator's error, or with the reason passed to `end`. */
  async ask<Method extends keyof Simulator>(
    method: Method,
    ...args: Parameters<Simulator[Method]>
  ): Promise<ReturnType<Simulator[Method]>> {
    await this.loaded;
    if (this.failure !== undefined) throw this.failure;
    this.worker.postMessage({ method, args } satisfies Request);
    return (await this.nextResult()) as ReturnType<Simulator[Method]>;
  }

  end(reason = 'The run was stopped.'): void {
    this.failure = new Error(reason);
    this.worker.terminate();
    URL.revokeObjectURL(this.url);
    for (const { reject } of this.waiting.splice(0)) reject(this.failure);
  }

  private nextResult(): Promise<unknown> {
    return new Promise((resolve, reject) => this.waiting.push({ resolve, reject }));
  }
}
