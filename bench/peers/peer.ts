import { spawn, type ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { CLIENT_SOCKET } from './ran.js';

/** A system that runs tasks, started for a measurement. */
export interface Peer {
  /** Resolves when the task is durable. */
  submit(number: number, delayMs: number): Promise<void>;
  /** Closes what this process has open of it. Its programs are ended by whoever gave it its place. */
  close(): void | Promise<void>;
}

/** Where a peer may keep its files and run its programs. They end with the place. */
export class Place {
  readonly #programs: Program[] = [];

  constructor(
    readonly directory: string,
    /** Where tasks tell that they have begun. */
    readonly clientSocket: string,
  ) {}

  run(command: string, ...args: readonly string[]): void {
    this.#programs.push(new Program(command, args, { [CLIENT_SOCKET]: this.clientSocket }));
  }

  /** Processor time that its programs have taken so far; 0 where the system does not tell. */
  get processorMs(): number {
    return this.#programs.reduce((sum, program) => sum + program.processorMs, 0);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#programs.map((program) => program.stop()));
  }
}

/** How a peer runs its tasks. */
export interface Running {
  /** Tasks that run at once, on all its nodes together. */
  readonly slots: number;
  /** Tasks that Orrery's nodes may take beyond their slots, all together. */
  readonly prefetch?: number;
  /** Whether tasks have priorities and limits. The limits are counted, and so wide that they hold nothing back. */
  readonly isQueued: boolean;
}

export interface PeerKind {
  readonly name: string;
  /** What is missing here, with the remedy. */
  findMissing(): string | undefined;
  start(place: Place): Promise<Peer>;
}

/** Linux counts the processor time of a process in steps of so long. */
const TICK_MS = 10;

/** A process that is ended by its id. What it says is shown only where it ends by itself. */
class Program {
  readonly #child: ChildProcess;
  readonly #ended: Promise<void>;
  #said = '';
  #isStopping = false;

  constructor(command: string, args: readonly string[], environment: Readonly<Record<string, string>>) {
    this.#child = spawn(command, args, { env: { ...process.env, ...environment }, stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream?.on('data', (chunk: Buffer) => (this.#said = (this.#said + chunk.toString()).slice(-2000)));
    }
    this.#ended = new Promise((resolve) => {
      this.#child.once('error', (error) => (this.#said += error.message));
      this.#child.once('close', (code) => {
        if (!this.#isStopping) console.error(`${command} ${args.join(' ')} ended with ${code}:\n${this.#said}`);
        resolve();
      });
    });
  }

  get processorMs(): number {
    try {
      const stat = readFileSync(`/proc/${this.#child.pid}/stat`, 'utf8');
      // Behind the name, which may hold anything: the times in the program and in the system are the 12th and 13th.
      const [user, system] = stat
        .slice(stat.lastIndexOf(')') + 2)
        .split(' ')
        .slice(11, 13);
      return TICK_MS * (Number(user) + Number(system));
    } catch {
      return 0;
    }
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#child.kill('SIGTERM');
    const tooLong = setTimeout(() => this.#child.kill('SIGKILL'), 10_000);
    await this.#ended;
    clearTimeout(tooLong);
  }
}

/** Tries until it succeeds, for half a minute at most. */
export async function untilDone<T>(what: string, attempt: () => Promise<T>): Promise<T> {
  let last: unknown;
  for (let tries = 0; tries < 150; tries++) {
    try {
      return await attempt();
    } catch (error) {
      last = error;
      await new Promise((resolve) => setTimeout(resolve, 200));
    }
  }
  throw new Error(`${what}: not within 30 s`, { cause: last });
}
