import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { ShortLivedMap } from '../../../runtime/collections/short-lived-map.js';
import { clearTimeout, inVirtualTime, setImmediate, setTimeout } from '../../../runtime/node/real-time.js';
import { isTerminal, type Execution } from '../../../scheduler/model/index.js';
import { schedulerObservation } from '../../../scheduler/observations.js';
import { closedBefore } from '../connection.js';
import type { SubmittingClient } from '../requests.js';
import type { SchedulerHost } from './host.js';

/** This process is not notified when another process finishes a run, so it polls with exponential backoff. */
const POLL_MIN_MS = 20;
const POLL_MAX_MS = 2_000;

/** Waits for runs to finish, on behalf of the callers of `result()`. */
export class RunWatcher {
  /** The wake-up callbacks of waiting callers, by run id. */
  readonly #waiting = new ShortLivedMap<string, Set<() => void>>();
  /** The ids of runs submitted in this event loop iteration. `ended()` skips its first store read for them. */
  readonly #new = new Set<string>();
  #isClosed = false;

  constructor(
    private readonly client: Pick<SubmittingClient, 'ask'>,
    private readonly host: SchedulerHost,
  ) {}

  created(id: string): void {
    if (this.#new.size === 0) inVirtualTime(this.host.time, () => setImmediate(() => this.#new.clear()));
    this.#new.add(id);
  }

  ended(id: string): Promise<Execution | null> {
    const ended = inVirtualTime(this.host.time, () => this.#poll(id));
    return this.host.awaitResult?.(id, ended) ?? ended;
  }

  /** Wakes the waiting callers immediately when a run finishes in this process. */
  observed(record: ObservedRecord): void {
    const report = schedulerObservation(record, 'attempt-reported', 'execution-changed');
    if (report !== undefined && isTerminal(report.state)) this.#wake(report.executionId);
  }

  close(): void {
    this.#isClosed = true;
    for (const id of this.#waiting.keys()) this.#wake(id);
  }

  async #poll(id: string): Promise<Execution | null> {
    const { maxPollMs = POLL_MAX_MS } = this.host;
    for (let pauseMs = POLL_MIN_MS; !this.#isClosed; pauseMs = Math.min(2 * pauseMs, maxPollMs)) {
      // Register the wake-up callback before reading the run, so that a run that finishes in between is not missed.
      const pause = this.#pause(id, pauseMs);
      try {
        const execution = this.#new.delete(id) ? undefined : await this.#show(id);
        if (execution === null || (execution !== undefined && isTerminal(execution.state))) return execution;
        await pause.over;
      } finally {
        pause.forget();
      }
    }
    throw closedBefore(id);
  }

  #pause(id: string, pauseMs: number): { readonly over: Promise<void>; forget(): void } {
    let wake = (): void => undefined;
    const over = new Promise<void>((resolve) => (wake = resolve));
    const timer = setTimeout(wake, pauseMs).unref();
    const waiting = this.#waiting.get(id) ?? new Set();
    this.#waiting.set(id, waiting.add(wake));
    const forget = (): void => {
      clearTimeout(timer);
      waiting.delete(wake);
      if (waiting.size === 0) this.#waiting.delete(id);
    };
    return { over, forget };
  }

  #wake(id: string): void {
    this.#new.delete(id);
    for (const wake of this.#waiting.get(id) ?? []) wake();
  }

  /** Resolves with undefined if the cluster does not respond. */
  async #show(executionId: string): Promise<Execution | null | undefined> {
    const reply = await this.client.ask({ type: 'show', executionId });
    return reply.ok && reply.result.type === 'shown' ? reply.result.execution : undefined;
  }
}
