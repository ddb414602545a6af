import { assert } from '../../../runtime/assert.js';
import { IMPOSSIBLE, NONE, type CompiledHistory } from './compiled-history.js';
import { STATES_MAX, STATES_SHOWN_MAX, type DeadEnd, type Search, type SearchStatus } from './search.js';

const CONFIGURATIONS_MAX = 4_000_000;

/** A possible order of the history so far. Two with the same `state` and `early` have the same future. */
interface Candidate {
  readonly state: number;
  /** The in-flight operations that are already linearized, in ascending order. */
  readonly early: readonly number[];
  /** The last linearized operation, or NONE in the empty order. `last` and `before` form a linked list of the order. */
  readonly last: number;
  readonly before: Candidate | undefined;
}

/**
 * Lowe's just-in-time linearization ("Testing for linearizability", 2017). It processes the history event by event and
 * keeps every linearization that is still possible. An operation is linearized as late as possible, normally when it
 * completes. It is linearized earlier only if another operation completes first and must come after it. If a completion
 * rules out all remaining linearizations, the history is not linearizable.
 */
export class JustInTimeSearch<State> implements Search {
  status: SearchStatus = 'searching';
  steps = 0;

  private candidates: readonly Candidate[];
  private readonly running: Generator<undefined, void>;
  private stepsUntil = 0;
  private end: DeadEnd | undefined;

  constructor(private readonly history: CompiledHistory<State>) {
    this.candidates = [{ state: history.initialState, early: [], last: NONE, before: undefined }];
    this.running = this.run();
  }

  advance(steps: number): SearchStatus {
    this.stepsUntil = this.steps + steps;
    if (this.status === 'searching') this.running.next();
    return this.status;
  }

  order(): readonly number[] {
    const [candidate] = this.candidates;
    assert(this.status === 'legal' && candidate !== undefined, 'only a legal history has an order');
    return orderOf(candidate);
  }

  deadEnd(): DeadEnd {
    assert(this.end !== undefined, 'only an illegal history has a dead end');
    return this.end;
  }

  /** The whole search. It yields whenever `advance` has used up its steps. */
  private *run(): Generator<undefined, void> {
    const inFlight: number[] = [];
    for (const event of this.history.events) {
      const isInvocation = event >= 0;
      if (isInvocation) inFlight.push(event);
      else {
        const returning = ~event;
        yield* this.passReturn(returning, inFlight);
        if (this.status !== 'searching') return;
        inFlight.splice(inFlight.indexOf(returning), 1);
      }
    }
    this.status = 'legal';
  }

  /**
   * Called when the operation `returning` completes, which means that it must have taken effect by now. Extends each
   * candidate order with in-flight operations until the order includes `returning`. Candidates that cannot be extended
   * in this way are dropped.
   */
  private *passReturn(returning: number, inFlight: readonly number[]): Generator<undefined, void> {
    // `kept` has the orders that include `returning`, and `waiting` those that must be extended further. `seen` has the
    // key of every order that has been in `waiting`, so that none is extended twice.
    const kept = new Map<string, Candidate>();
    const seen = new Set<string>();
    const waiting: Candidate[] = [];
    const keepOrQueue = (candidate: Candidate): void => {
      const hasReturned = candidate.early.includes(returning);
      const early = hasReturned ? candidate.early.filter((operation) => operation !== returning) : candidate.early;
      const key = keyOf(candidate.state, early);
      if (hasReturned) {
        if (!kept.has(key)) kept.set(key, { ...candidate, early });
      } else if (!seen.has(key)) {
        seen.add(key);
        waiting.push(candidate);
      }
    };
    for (const candidate of this.candidates) keepOrQueue(this.withReads(candidate, inFlight));
    for (let candidate = waiting.pop(); candidate !== undefined; candidate = waiting.pop()) {
      for (const operation of inFlight) {
        if (++this.steps >= this.stepsUntil) yield;
        const further = this.extend(candidate, operation);
        if (further !== undefined) keepOrQueue(this.withReads(further, inFlight));
      }
      if (seen.size + kept.size > CONFIGURATIONS_MAX || this.history.stateCount > STATES_MAX) {
        this.status = 'exhausted';
        return;
      }
    }
    if (kept.size === 0) this.recordDeadEnd(returning, inFlight);
    this.candidates = [...kept.values()];
  }

  /** Appends every in-flight read that matches the state. A read changes nothing, so this rules out no valid order. */
  private withReads(candidate: Candidate, inFlight: readonly number[]): Candidate {
    let { early } = candidate;
    for (const operation of inFlight) {
      const isWaitingRead =
        this.history.isRead[operation] === 1 && !this.history.isOpen(operation) && !early.includes(operation);
      if (!isWaitingRead || this.history.next(candidate.state, operation) === IMPOSSIBLE) continue;
      early = inserted(early, operation);
      candidate = { state: candidate.state, early, last: operation, before: candidate };
    }
    return candidate;
  }

  /** Appends the operation to the order. Returns undefined if that is impossible, or another order does as well. */
  private extend(candidate: Candidate, operation: number): Candidate | undefined {
    const { history } = this;
    if (candidate.early.includes(operation)) return undefined;
    // Interchangeable open operations, such as two timed-out `write(1)` calls, are tried only in invocation order.
    const twin = history.twinBefore[operation] ?? NONE;
    if (twin !== NONE && !candidate.early.includes(twin)) return undefined;
    const state = history.next(candidate.state, operation);
    if (state === IMPOSSIBLE || (state === candidate.state && history.isOpen(operation))) return undefined;
    // An open operation is pointless if the next one leads to the same state without it, as with a timed-out `write(1)`
    // followed by `write(2)`.
    const followsOpen = candidate.last !== NONE && history.isOpen(candidate.last) && candidate.before !== undefined;
    if (followsOpen && history.next(candidate.before.state, operation) === state) return undefined;
    return { state, early: inserted(candidate.early, operation), last: operation, before: candidate };
  }

  private recordDeadEnd(returning: number, inFlight: readonly number[]): void {
    this.status = 'illegal';
    let best: Candidate | undefined;
    const states = new Set<number>();
    // For the counterexample, add as many in-flight operations as possible to each candidate order, and pick the
    // longest result.
    for (const candidate of this.candidates) {
      const longest = this.prolonged(candidate, inFlight);
      if (states.size < STATES_SHOWN_MAX) states.add(longest.state);
      if (best === undefined || orderOf(longest).length > orderOf(best).length) best = longest;
    }
    assert(best !== undefined, 'at least one order must exist before each completion');
    this.end = { culprit: returning, prefix: orderOf(best), state: best.state, states: [...states] };
  }

  /** Greedily appends the completed operations in flight, until the model accepts no more. */
  private prolonged(candidate: Candidate, inFlight: readonly number[]): Candidate {
    for (const operation of inFlight) {
      const further = this.history.isOpen(operation) ? undefined : this.extend(candidate, operation);
      if (further !== undefined) return this.prolonged(further, inFlight);
    }
    return candidate;
  }
}

function orderOf(candidate: Candidate): readonly number[] {
  const order: number[] = [];
  for (let at: Candidate | undefined = candidate; at !== undefined && at.last !== NONE; at = at.before)
    order.push(at.last);
  return order.reverse();
}

function inserted(sorted: readonly number[], operation: number): readonly number[] {
  const index = sorted.findIndex((other) => other > operation);
  return sorted.toSpliced(index < 0 ? sorted.length : index, 0, operation);
}

function keyOf(state: number, early: readonly number[]): string {
  return `${state}:${early.join()}`;
}
