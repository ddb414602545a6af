import type { ExecutionChanged } from '../../../scheduler/index.js';
import { spansOf } from '../limits/limits.js';
import { Histories } from '../histories.js';

/** Records when a concurrency limit had no room for another run. */
export class LimitUsage {
  readonly #atOnce: number;
  readonly #histories = new Histories<ExecutionChanged>();
  readonly #seenMs = new Map<number, number>();
  #fullPeriods: readonly { readonly from: number; readonly untilMs: number }[] | undefined;

  constructor(atOnce = Infinity) {
    this.#atOnce = atOnce;
  }

  record(fact: ExecutionChanged, atMs: number): void {
    this.#histories.add(fact.executionId, fact);
    if (!this.#seenMs.has(fact.revision)) this.#seenMs.set(fact.revision, atMs);
    this.#fullPeriods = undefined;
  }

  /** Whether the limit was full at some point after `sinceMs`, up to and including `revision`. */
  wasFull(sinceMs: number, revision: number): boolean {
    if (this.#fullPeriods === undefined) {
      // An attempt whose end was not observed does not prove that the limit stayed full.
      const spans = this.#histories
        .all()
        .flatMap(spansOf)
        .filter(({ to }) => this.#seenMs.has(to));
      this.#fullPeriods = spans.flatMap(({ from }) => {
        const ends = spans.filter((span) => span.from <= from && from < span.to).map(({ to }) => to);
        return ends.length < this.#atOnce ? [] : [{ from, untilMs: this.#seenMs.get(Math.min(...ends))! }];
      });
    }
    return this.#fullPeriods.some(({ from, untilMs }) => from <= revision && untilMs > sinceMs);
  }
}
