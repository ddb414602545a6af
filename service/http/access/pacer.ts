import { performance, setImmediate } from '../../../runtime/node/real-time.js';

/** `lease` keeps a worker's attempts alive. `work` finishes runs. `new` is everything else, such as submissions. */
export type Urgency = 'lease' | 'work' | 'new';

/** Requests get this much of each turn of the event loop, or a third of the turn if that is more. */
const SLICE_MS = 4;
/** After this long, a `new` request counts as `work`, so that overload slows producers down and does not stop them. */
const OVERDUE_MS = 1_000;

interface Waiting {
  readonly sinceMs: number;
  start(): void;
}

/**
 * Starts requests in order of urgency, and only a few in each turn of the event loop. Long turns cost leases: a renewal
 * takes several turns on each member, and Node accepts only one connection per turn.
 */
export class Pacer {
  readonly #waiting: Readonly<Record<'work' | 'new', Waiting[]>> = { work: [], new: [] };
  /** When the current turn started its first request, or when the last slice ended. Undefined while idle. */
  #sinceMs: number | undefined;

  /** Calls `serve` when it is the request's turn. */
  run<Result>(urgency: Urgency, serve: () => Promise<Result>): Promise<Result> {
    if (urgency === 'lease') return serve();
    const nowMs = performance.now();
    if (this.#sinceMs === undefined) this.#nextSliceFrom(nowMs);
    if (this.#isEmpty && nowMs - this.#sinceMs! < SLICE_MS) return serve();
    return new Promise((resolve) => this.#waiting[urgency].push({ sinceMs: nowMs, start: () => resolve(serve()) }));
  }

  get #isEmpty(): boolean {
    return this.#waiting.work.length + this.#waiting.new.length === 0;
  }

  #nextSliceFrom(nowMs: number): void {
    this.#sinceMs = nowMs;
    setImmediate(() => this.#runSlice());
  }

  #runSlice(): void {
    const { work, new: others } = this.#waiting;
    let nowMs = performance.now();
    const endMs = nowMs + Math.max(SLICE_MS, (nowMs - this.#sinceMs!) / 2);
    for (; !this.#isEmpty && nowMs < endMs; nowMs = performance.now()) {
      const isWorkFirst = (work[0]?.sinceMs ?? Infinity) < (others[0]?.sinceMs ?? Infinity) + OVERDUE_MS;
      (isWorkFirst ? work : others).shift()!.start();
    }
    if (this.#isEmpty) this.#sinceMs = undefined;
    else this.#nextSliceFrom(nowMs);
  }
}
