import type { WorkPort, WorkResult } from '../../../runtime/ports.js';
import type { Plain } from '../../../runtime/data.js';
import { workInputType, type WorkInput } from '../../../scheduler/worker/work-input.js';
import { thrownText } from '../../node/user-code.js';

/** A way to run attempts: a shell, functions of a module. One for each kind that a task may ask for. */
export interface Executor {
  /** Starts an attempt. Calls `done` once, later, unless cancelled before. */
  run(input: WorkInput, done: (result: WorkResult) => void): RunningWork;
}

export interface RunningWork {
  /** Ends the attempt as far as possible; `done` is not waited for any more. */
  cancel(): void;
  /** Ends it at once: this process is about to end. */
  kill(): void;
  /** Its time is over: ends it as `cancel` does, and calls `done` with what it has written so far. */
  expire(): void;
}

/** What allows work of a kind, in the configuration of a node. */
const ALLOWING: Readonly<Record<string, string>> = Object.freeze({
  shell: 'shell: { enabled: true }',
  http: "http: { allow: ['https://api.example.org'] }",
});

/** Hands work to the executor of its kind. Executors may be registered while the node runs. */
export class WorkRouter implements WorkPort {
  readonly #executors = new Map<string, Executor>();
  readonly #running = new Map<number, { readonly work: RunningWork; readonly timeout: NodeJS.Timeout }>();
  #hasStopped = false;

  /** @param failed told of each attempt that did not succeed, and why. */
  constructor(
    private readonly done: (workId: number, result: WorkResult) => void,
    private readonly failed: (input: WorkInput, reason: string) => void = () => undefined,
  ) {}

  register(kind: string, executor: Executor): void {
    this.#executors.set(kind, executor);
  }

  get kinds(): readonly string[] {
    return [...this.#executors.keys()];
  }

  get runningCount(): number {
    return this.#running.size;
  }

  start(workId: number, kind: string, input: Plain): void {
    if (this.#hasStopped) return;
    const fault = workInputType.check(input, 'work');
    if (fault !== undefined) {
      setImmediate(() => this.done(workId, { ok: false, error: fault, mayHaveHappened: false }));
      return;
    }
    const work = input as unknown as WorkInput;
    const executor = this.#executors.get(kind);
    if (executor === undefined) {
      const known = [...this.#executors.keys()].join(', ') || 'none';
      return this.#refuse(
        workId,
        work,
        `this node has no ${kind} executor (it has: ${known}); write "${ALLOWING[kind] ?? kind}" under "executors" in its configuration`,
      );
    }
    let running: RunningWork;
    try {
      running = executor.run(work, (result) => {
        if (this.#take(workId) !== undefined) this.#end(workId, work, result);
      });
    } catch (error) {
      // How far it had come, nobody knows.
      return this.#refuse(workId, work, thrownText(error), true);
    }
    this.#running.set(workId, { work: running, timeout: setTimeout(() => running.expire(), work.timeoutMs) });
  }

  cancel(workId: number): void {
    this.#take(workId)?.cancel();
  }

  /** Ends all work, and takes up no more; none of it is reported. */
  stop(): void {
    this.#hasStopped = true;
    for (const workId of [...this.#running.keys()]) this.#take(workId)?.kill();
  }

  #take(workId: number): RunningWork | undefined {
    const running = this.#running.get(workId);
    this.#running.delete(workId);
    clearTimeout(running?.timeout);
    return running?.work;
  }

  #refuse(workId: number, work: WorkInput, error: string, mayHaveHappened = false): void {
    setImmediate(() => this.#end(workId, work, { ok: false, error, mayHaveHappened }));
  }

  #end(workId: number, work: WorkInput, result: WorkResult): void {
    if (!result.ok) this.failed(work, result.error);
    this.done(workId, result);
  }
}
