import type { WorkPort, WorkResult } from '../../runtime/ports.js';
import type { Plain } from '../../runtime/schema/data.js';
import { setImmediate, virtualTime } from '../../runtime/node/real-time.js';
import { ShortLivedMap } from '../../runtime/collections/short-lived-map.js';
import { workInputType, type AttemptResult, type WorkInput } from '../../scheduler/model/index.js';
import { inCleanContext, inNodeContext } from '../process/async-context.js';
import { thrownText } from '../process/user-code.js';
import type { Executor, RunningWork } from './executor.js';
import { handedOver, SupervisedAttempt, type AttemptTiming, type ClusterLink } from './supervised-attempt.js';

/** For each executor kind, an example of the setting that enables it. Shown in error messages. */
const EXAMPLE_SETTINGS: Readonly<Record<string, string>> = Object.freeze({
  shell: 'shell: { enabled: true }',
  http: "http: { allow: ['https://api.example.org'] }",
  script: 'interpreters: { python: python3 }',
  grpc: "grpc: { allow: ['grpcs://api.example.org:443'], protos: [api.proto] }",
});

const NO_CLUSTER: ClusterLink = Object.freeze({ sendProgress: () => undefined });

/** Routes each attempt to the executor for its kind. Executors can be registered while the node is running. */
export class WorkRouter implements WorkPort {
  readonly #executors = new Map<string, Executor>();
  readonly #running = new ShortLivedMap<number, SupervisedAttempt>();
  #isLeaving = false;
  #hasStopped = false;

  /** @param failed Called with the reason for every failed attempt. */
  constructor(
    private readonly done: (workId: number, result: WorkResult) => void,
    private readonly failed: (input: WorkInput, reason: string) => void = () => undefined,
    private readonly cluster = NO_CLUSTER,
    private readonly timing?: AttemptTiming,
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
    if (this.#isLeaving) return void setImmediate(() => this.done(workId, handedOver(false)));
    const error = workInputType.check(input, 'work');
    if (error !== undefined) {
      setImmediate(() => this.done(workId, { ok: false, error, mayHaveHappened: false }));
      return;
    }
    const work = input as unknown as WorkInput;
    const executor = this.#executors.get(kind);
    if (executor === undefined) {
      const known = [...this.#executors.keys()].join(', ') || 'none';
      return this.#reject(
        workId,
        work,
        `this node has no ${kind} executor (it has: ${known}); add "${EXAMPLE_SETTINGS[kind] ?? kind}" under "executors" in its configuration`,
      );
    }
    const ended = (result: AttemptResult): void => {
      // Work that stops because it was cancelled is not logged as a failure.
      const stoppedOnAbort = this.#running.get(workId)?.wasAborted === true && result.isStillRunning !== true;
      if (!this.#running.delete(workId)) return;
      if (stoppedOnAbort) this.done(workId, result);
      else this.#end(workId, work, result);
    };
    try {
      const start = (): SupervisedAttempt => new SupervisedAttempt(executor, work, this.cluster, ended, this.timing);
      this.#running.set(workId, inCleanContext(start));
    } catch (error) {
      // The executor may have started the work before it threw.
      this.#reject(workId, work, thrownText(error), true);
    }
  }

  /** Stops all attempts gracefully, so other workers can retry them. New attempts are released immediately. */
  async handOver(): Promise<void> {
    this.#isLeaving = true;
    await Promise.all(this.#running.values().map((attempt) => attempt.handOver()));
  }

  abort(workId: number): void {
    this.#running.get(workId)?.abort();
  }

  cancel(workId: number): void {
    this.#take(workId)?.cancel();
  }

  /** Kills all work without reporting it, and ignores any work submitted later. */
  stop(): void {
    this.#hasStopped = true;
    for (const workId of this.#running.keys()) this.#take(workId)?.kill();
  }

  #take(workId: number): RunningWork | undefined {
    const running = this.#running.get(workId);
    this.#running.delete(workId);
    return running?.release();
  }

  #reject(workId: number, work: WorkInput, error: string, mayHaveHappened = false): void {
    setImmediate(() => this.#end(workId, work, { ok: false, error, mayHaveHappened }));
  }

  #end(workId: number, work: WorkInput, result: AttemptResult): void {
    const { snoozeMs, durable: end } = result;
    // A cancelled run is no failure, unless it has left effects that somebody must reverse.
    const hasLeftEffects = end?.kind === 'cancelled' && end.undo === 'UNDO_FAILED';
    const isFailure = hasLeftEffects || (snoozeMs === undefined && (end?.kind ?? 'failed') === 'failed');
    if (!result.ok && isFailure && !this.#isLeaving) this.failed(work, result.error);
    // Otherwise the node's timers would inherit the handler's async context.
    inNodeContext(virtualTime(), () => this.done(workId, result));
  }
}
