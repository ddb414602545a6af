import type { ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import type { ProcessGroup } from '../../props/trials/cluster/process-group.js';
import type { OrderResult, Order } from './orders.js';

const PROGRAM = fileURLToPath(new URL('./member-process.js', import.meta.url));

/** A cluster member in a child process. */
export class Member {
  constructor(
    private readonly processes: ProcessGroup,
    private readonly name: string,
  ) {}

  /** Resolves with the startup time in milliseconds once the member accepts tasks. */
  async start(): Promise<number> {
    const sinceMs = performance.now();
    const settings = JSON.stringify({ config: this.processes.configFile(this.name) });
    const command = [process.execPath, ...process.execArgv, '--expose-gc', PROGRAM, settings] as const;
    const { child } = this.processes.startProgram(this.name, command, { hasIpc: true });
    await this.#response(child);
    return performance.now() - sinceMs;
  }

  async order(order: Order): Promise<number> {
    const child = this.processes.processOf(this.name)?.child;
    if (child === undefined) throw new Error('the member was not started');
    const response = this.#response(child);
    child.send(order);
    return response;
  }

  /** Sends SIGKILL and resolves when the process has exited. */
  async kill(): Promise<void> {
    await this.processes.end(this.name);
  }

  #response(child: ChildProcess): Promise<number> {
    return new Promise((resolve, reject) => {
      const ended = (code: number | null): void =>
        reject(new Error(`${this.name} exited with ${code}:\n${this.processes.logTail(this.name)}`));
      child.once('exit', ended);
      child.once('message', (response: OrderResult) => {
        child.off('exit', ended);
        if ('value' in response) resolve(response.value);
        else reject(new Error(response.failure));
      });
    });
  }
}
