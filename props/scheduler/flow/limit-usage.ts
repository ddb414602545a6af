import type { ExecutionChanged } from '../../../scheduler/index.js';
import { spansOf } from '../limits/limits.js';

/** Records when a concurrency limit had no room for another run. */
export class LimitUsage {
  readonly #atOnce: number;
  readonly #histories = new Map<string, Map<number, ExecutionChanged>>();
  readonly #seenMs = new Map<number, number>();
  #fullPeriods: readonly { readonly from: number; readonly untilMs: number }[] | undefined;

  constructor(atOnce = Infinity) {
    this.#atOnce = atOnce;
  }

  record(fact: ExecutionChanged, atMs: number): void {
    const history = this.#histories.get(fact.executionId) ?? new Map<number, ExecutionChanged>();
    this.#histories.set(fact.executionId, history.set(fact.revision, fact));
    if (!this.#seenMs.has(fact.revision)) this.#seenMs.set(fact.revision, atMs);
    this.#fullPeriods = undefined;
  }

  /** Whether the limit was full at some point after `sinceMs`, up to and including `revision`. */
  wasFull(sinceMs: number, revision: number): boolean {
    if (this.#fullPeriods === undefined) {
      // An attempt whose end was not observed does not prove that the limit stayed full.
      const spans = [...this.#histories.values()]
        .flatMap((history) => spansOf([...history.values()].sort((left, right) => left.revision - right.revision)))
        .filter(({ to }) => this.#seenMs.has(to));
      this.#fullPeriods = spans.flatMap(({ from }) => {
        const ends = spans.filter((span) => span.from <= from && from < span.to).map(({ to }) => to);
        return ends.length < this.#atOnce ? [] : [{ from, untilMs: this.#seenMs.get(Math.min(...ends))! }];
      });
    }
    return this.#fullPeriods.some(({ from, untilMs }) => from <= revision && untilMs > sinceMs);
  }
}
