import { randomInt } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { itemAt } from '../../required.js';
import type { Ledger, Submission } from './ledger.js';
import type { TrialTask } from './tasks.js';
import { nowMs, WAIT_TIMEOUT_MS, until } from './waiting.js';

/**
 * Makes one submission attempt, on the next node in round-robin order. Resolves if the task is accepted, and otherwise
 * rejects with the reason.
 */
export type Submit = (submission: Submission) => Promise<void>;

/**
 * The timeout and retry delay are the same as for the simulator's clients, so that real and simulated measurements are
 * comparable.
 */
export const RESPONSE_TIMEOUT_MS = 3000;
const PAUSE_MS = 200;
/**
 * The client's limit on concurrent submissions: three nodes accept 64 requests each. Further submissions wait in the
 * client, and that wait counts towards their latency.
 */
const IN_FLIGHT_MAX = 192;

/** The load that an `OpenLoop` offers to the cluster. */
export interface Offer {
  readonly perSecond: number;
  /** The tasks to submit, in round-robin order. */
  readonly tasks: readonly TrialTask[];
  readonly submit: Submit;
}

/**
 * Submits tasks at a fixed rate without waiting for responses, and retries each until it is accepted. A closed-loop
 * client would send least when the cluster is slowest, and so miss the worst latencies (coordinated omission).
 */
export class OpenLoop {
  readonly #startMs = nowMs();
  #timer: NodeJS.Timeout | undefined;
  #sentCount = 0;
  #inFlight = 0;
  /** The time at which `settle` was first called. No task becomes due after it. */
  #endMs: number | undefined;
  #isClosed = false;
  #lastRefusal = '';

  constructor(
    private readonly ledger: Ledger,
    private readonly offer: Offer,
  ) {
    this.#sendDue();
  }

  /** The number of due tasks that have not been sent because the cluster is too slow. */
  get unsentCount(): number {
    const elapsedMs = (this.#endMs ?? nowMs()) - this.#startMs;
    const dueCount = Math.floor((elapsedMs * this.offer.perSecond) / 1000);
    return dueCount - this.#sentCount;
  }

  /**
   * Stops sending new tasks and waits for the tasks already sent. Gives up if no task is accepted or completed for
   * `timeoutMs`. Returns error messages about tasks that were never accepted or never completed.
   */
  async settle(timeoutMs = WAIT_TIMEOUT_MS): Promise<readonly string[]> {
    this.#endMs ??= nowMs();
    this.#sendDue();
    clearTimeout(this.#timer);
    const left = (): number => this.ledger.openCount + this.#inFlight;
    // Each pass waits for one more task. A pass without progress ends the loop.
    while (left() > 0) {
      const before = left();
      await until('a task completes', timeoutMs, () => left() < before || undefined).catch(() => undefined);
      if (left() >= before) break;
    }
    const problems: string[] = [];
    const { lost } = this.ledger;
    if (lost.length > 0)
      problems.push(`${lost.length} accepted tasks never had their effect (first: ${lost[0]?.executionId})`);
    if (this.#inFlight > 0) problems.push(`${this.#inFlight} tasks were never accepted: ${this.#lastRefusal}`);
    return problems;
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#isClosed = true;
  }

  /** Retries the submission until it is accepted. Retries use the same id, so they are deduplicated. */
  async send(submission: Submission): Promise<void> {
    this.#inFlight++;
    while (!this.#isClosed) {
      const refusal = await this.#tryOnce(submission);
      if (refusal === undefined) {
        submission.acceptedMs ??= nowMs();
        break;
      }
      this.#lastRefusal = refusal;
      await wait(PAUSE_MS + randomInt(PAUSE_MS));
    }
    this.#inFlight--;
  }

  /** Sends the tasks that are due, up to `IN_FLIGHT_MAX`, and sets the timer for the next one. */
  #sendDue(): void {
    const { tasks, perSecond } = this.offer;
    const dueMs = (count: number): number => this.#startMs + (count * 1000) / perSecond;
    while (this.unsentCount > 0 && this.#inFlight < IN_FLIGHT_MAX) {
      const task = itemAt(tasks, this.#sentCount++ % tasks.length);
      void this.send(this.ledger.add(task, dueMs(this.#sentCount)));
    }
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#sendDue(), Math.max(1, dueMs(this.#sentCount + 1) - nowMs()));
  }

  /** Returns the reason why the task was not accepted, or undefined if it was. */
  #tryOnce(submission: Submission): Promise<string | undefined> {
    return new Promise((resolve) => {
      const timeout = setTimeout(resolve, RESPONSE_TIMEOUT_MS, `no response within ${RESPONSE_TIMEOUT_MS} ms`);
      void this.offer
        .submit(submission)
        .then(
          () => resolve(undefined),
          (error: Error) => resolve(error.message),
        )
        .finally(() => clearTimeout(timeout));
    });
  }
}
