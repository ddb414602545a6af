import type { StartLimit } from '../model/start-limit.js';
import { DEFAULT_PRIORITY } from '../model/fields.js';
import { paceOf } from '../dispatcher/limits/pace.js';
import { isOldestFirstPosition } from '../dispatcher/assign/fair-order.js';
import { forgetDue, newDueTimes, nextDue, setDue, type DueTimes } from '../../runtime/collections/timer-heap.js';
import type { RunRecord } from '../model/run/records.js';

/** How long an attempt waited after it became due, split by cause. */
export interface Wait {
  readonly forSlotMs: number;
  readonly forLimitMs: number;
}

/** The waiting runs that share a limit key and a priority. */
interface Queue {
  readonly name: string;
  readonly priority: number;
  readonly due: DueTimes;
  /** Total time for which the limit has blocked this queue. */
  heldMs: number;
}

interface Waiting {
  readonly execution: RunRecord;
  readonly queue: Queue;
  readonly sinceMs: number;
  readonly heldBeforeMs: number;
}

/** Models the dispatcher for a forecast. It holds the due runs, picks the next one, and tracks why the others wait. */
export class Backlog {
  running = 0;
  #turns = 0;
  readonly #queues = new Map<string, Queue>();
  readonly #waiting = new Map<string, Waiting>();
  readonly #limits = new Map<string, { running: number; startsMs: readonly number[]; startsKept: number }>();

  constructor(
    private readonly slots: number,
    private nowMs: number,
  ) {}

  get waiting(): number {
    return this.#waiting.size;
  }

  /** Advances the clock. No attempt may have started or ended since the previous call. */
  advance(nowMs: number): void {
    for (const queue of this.#queues.values()) queue.heldMs += Math.min(nowMs, this.#freeFromMs(queue)) - this.nowMs;
    this.nowMs = nowMs;
  }

  /** The next time a rate limit allows a start, or Infinity if no rate limit blocks anything. */
  nextReleaseMs(): number {
    let nextMs = Infinity;
    for (const queue of this.#queues.values()) {
      const freeMs = this.#freeFromMs(queue);
      if (freeMs > this.nowMs) nextMs = Math.min(nextMs, freeMs);
    }
    return nextMs;
  }

  add(run: RunRecord): void {
    const { priority = DEFAULT_PRIORITY, limit } = run.task;
    const name = `${limit?.key ?? ''}/${priority}`;
    const queue = this.#queues.get(name) ?? { name, priority, due: newDueTimes(), heldMs: 0 };
    this.#queues.set(name, queue);
    setDue(queue.due, run.executionId, run.notBeforeMs);
    this.#waiting.set(run.executionId, { execution: run, queue, sinceMs: this.nowMs, heldBeforeMs: queue.heldMs });
  }

  remove(runId: string): Wait | undefined {
    const waiting = this.#waiting.get(runId);
    if (waiting === undefined) return undefined;
    const { queue, sinceMs, heldBeforeMs } = waiting;
    this.#waiting.delete(runId);
    forgetDue(queue.due, runId);
    if (queue.due.timesMs.size === 0) this.#queues.delete(queue.name);
    const forLimitMs = queue.heldMs - heldBeforeMs;
    return { forLimitMs, forSlotMs: this.nowMs - sinceMs - forLimitMs };
  }

  /** The run to start next, or undefined if none can start now. */
  next(): RunRecord | undefined {
    if (this.running >= this.slots) return undefined;
    const isOldestFirst = isOldestFirstPosition(this.#turns + 1);
    let best: Waiting | undefined;
    for (const queue of this.#queues.values()) {
      if (this.#freeFromMs(queue) > this.nowMs) continue;
      const first = this.#firstOf(queue);
      if (best === undefined || isBefore(first, best, isOldestFirst)) best = first;
    }
    return best?.execution;
  }

  occupy(limit: StartLimit | undefined): void {
    this.#turns++;
    this.running++;
    if (limit === undefined) return;
    const use = this.#limits.get(limit.key) ?? { running: 0, startsMs: [], startsKept: 0 };
    this.#limits.set(limit.key, use);
    use.running++;
    const pace = paceOf(limit);
    if (pace === undefined) return;
    use.startsKept = Math.max(use.startsKept, pace.count);
    use.startsMs = [...use.startsMs, this.nowMs].slice(-use.startsKept);
  }

  release(limit: StartLimit | undefined): void {
    this.running--;
    if (limit !== undefined) this.#limits.get(limit.key)!.running--;
  }

  #firstOf({ due }: Queue): Waiting {
    // Drops removed entries from the top of the heap.
    nextDue(due);
    return this.#waiting.get(due.heap[0]!.id)!;
  }

  /**
   * The earliest time when the queue's limit allows its first run to start. It is never in the past. Infinity if a
   * running attempt must end first.
   */
  #freeFromMs(queue: Queue): number {
    const { limit } = this.#firstOf(queue).execution.task;
    const use = limit && this.#limits.get(limit.key);
    if (limit === undefined || use === undefined) return this.nowMs;
    if (use.running >= (limit.atOnce ?? Infinity)) return Infinity;
    const pace = paceOf(limit);
    if (pace === undefined) return this.nowMs;
    return Math.max(this.nowMs, (use.startsMs.at(-pace.count) ?? -Infinity) + pace.everyMs);
  }
}

function isBefore(left: Waiting, right: Waiting, isOldestFirst: boolean): boolean {
  const soonerMs = right.execution.notBeforeMs - left.execution.notBeforeMs;
  const higher = left.queue.priority - right.queue.priority;
  return (isOldestFirst ? soonerMs || higher : higher || soonerMs) > 0;
}
