import { fork, type ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { OrderResult, Order } from './orders.js';

const PROGRAM = fileURLToPath(new URL('./member-process.js', import.meta.url));

/** A cluster member in a child process. */
export class Member {
  #child: ChildProcess | undefined;

  /** @param settings The options for the library's `Scheduler`. */
  constructor(private readonly settings: object) {}

  /** Resolves with the startup time in milliseconds once the member accepts tasks. */
  async start(): Promise<number> {
    const sinceMs = performance.now();
    const child = fork(PROGRAM, [JSON.stringify(this.settings)], { execArgv: [...process.execArgv, '--expose-gc'] });
    this.#child = child;
    await this.#response(child);
    return performance.now() - sinceMs;
  }

  async order(order: Order): Promise<number> {
    const child = this.#child;
    if (child === undefined) throw new Error('the member was not started');
    const response = this.#response(child);
    child.send(order);
    return response;
  }

  /** Sends SIGKILL and resolves when the process has exited. */
  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await gone;
  }

  #response(child: ChildProcess): Promise<number> {
    return new Promise((resolve, reject) => {
      const ended = (code: number | null): void => reject(new Error(`the member exited with ${code}`));
      child.once('exit', ended);
      child.once('message', (response: OrderResult) => {
        child.off('exit', ended);
        if ('value' in response) resolve(response.value);
        else reject(new Error(response.failure));
      });
    });
  }
}
