import { assert } from '../../runtime/assert.js';
import { newDueTimes, nextDue, setDue, takeDue } from '../../runtime/collections/timer-heap.js';
import { isFailure, labelOf, type Earlier, type JournalRecord, type Retried } from '../../service/journal/records.js';
import type { Operation } from './operation.js';

/**
 * Decides the order in which the function gets its outcomes. An outcome's *position* is its place in that order, from
 * 1. The journal's records call it `turn`. The order is that of the journal, except in a retry. There the outcomes of
 * the earlier runs come first and in their old order, so that the function makes the same calls.
 *
 * For example, a run started `a` and `b` together, got `b` and then `a`, and failed at `c`. The retry's journal has
 * `earlier` records with position 1 for `b` and 2 for `a`. It delivers `b`, then `a`, and then new outcomes as they
 * end. The point from which steps run again, here `c`, is the *cut*.
 *
 * Journals from older releases can also give an old position to a step that runs again, and keep an outcome from after
 * the cut.
 */
export class Deliveries {
  readonly retried: Retried | undefined;
  /** In a retry, the positions that have been delivered. */
  readonly delivered: number[] = [];
  /** The latest failure of an earlier run that has been delivered. */
  recordedFailure: Operation | undefined;
  /** The highest position that has been assigned. */
  #lastPosition = 0;
  /** What the earlier runs recorded about each call, by step id. */
  readonly #earlier = new Map<string, Earlier>();
  readonly #earlierByPosition = new Map<number, Earlier>();
  /** The calls with `isOwed` that the function has not made yet. */
  readonly #owed = new Set<Earlier>();
  /** The same for `isExpected`. */
  readonly #unmade = new Set<Earlier>();
  /** The same for the calls that forbid a rollback. */
  readonly #final = new Set<Earlier>();
  /** The same for the calls from after the cut whose effects the operator has kept. */
  readonly #late = new Set<Earlier>();
  /** The labels of those that it has made again, without an `undo`. */
  readonly irreversible: string[] = [];
  /** The undelivered operations that have a position from an earlier run. */
  readonly #ordered = new Map<number, Operation>();
  /** A heap of the positions in `#ordered`, which gives the lowest one. */
  readonly #order = newDueTimes();
  /** The undelivered operations that have ended and have no position from an earlier run. */
  readonly #others: Operation[] = [];
  /** The outcome that the earlier runs had next. Undefined once the retry has left their order. */
  #expected: Earlier | undefined;
  /** Whether the function has had an outcome without an old position, such as that of the failed step. */
  #hasDiverged = false;

  constructor(records: readonly JournalRecord[]) {
    // In a retry, the second record of the journal is `retried`.
    this.retried = records[1]?.type === 'retried' ? records[1] : undefined;
    if (this.retried === undefined) return;
    this.#lastPosition = this.retried.turns;
    for (const record of records) {
      if (record.type !== 'earlier') continue;
      this.#earlier.set(record.id, record);
      if (record.isOwed) this.#owed.add(record);
      if (record.late !== undefined && !record.hadNoEffect) this.#late.add(record);
      if (record.isExpected) this.#unmade.add(record);
      if (record.keepsEffects ?? record.outcome?.isFinal) this.#final.add(record);
      if (record.turn !== undefined) this.#earlierByPosition.set(record.turn, record);
    }
    this.#expected = this.#earlierByPosition.get(1);
  }

  /** The step that the earlier runs had next, if the function has not called it. */
  get missing(): Earlier | undefined {
    const position = this.#expected?.turn;
    return position === undefined || this.#ordered.has(position) ? undefined : this.#expected;
  }

  /** A call from before the cut that may have had its effect, and that the function has not made again. */
  get owed(): Earlier | undefined {
    return this.#owed.values().next().value;
  }

  /** A call from after the cut whose effect still stands, and that the function has not made again. */
  get unmade(): Earlier | undefined {
    return this.#unmade.size === 0 ? undefined : this.#unmade.values().next().value;
  }

  /** Whether an earlier run has passed a point of no return that the function has not reached again. */
  get lacksFinalCall(): boolean {
    return this.#final.size > 0;
  }

  /** The labels of the calls whose effects the retry has kept, but that the function has not made again. */
  get unreached(): string[] {
    return [...this.#late.union(this.#final).union(this.#owed)].map(({ kind, id }) => labelOf({ kind, step: id }));
  }

  /** The operations that are waiting to be delivered. */
  get awaited(): Iterable<Operation> {
    return [...this.#ordered.values(), ...this.#others];
  }

  /** Attaches the earlier runs' record of this call, if any, with the outcome and the position that the retry keeps. */
  requested(operation: Operation): void {
    const earlier = this.#earlier.get(operation.step);
    if (earlier === undefined) return;
    // After the cut, an id can go to another kind of call, which must not get an old key either.
    const isUnused = earlier.hadNoEffect === true && (earlier.outcome ?? earlier.child) === undefined;
    if (earlier.kind !== operation.kind && !isUnused) return;
    this.#owed.delete(earlier);
    this.#unmade.delete(earlier);
    this.#final.delete(earlier);
    if (this.#late.delete(earlier) && !operation.hasUndo) this.irreversible.push(labelOf(operation));
    operation.earlier = earlier;
    operation.hadNoEffect = earlier.hadNoEffect === true;
    // Once the function has had a new outcome, its calls may have other arguments. So an old success is not reused.
    const canRunAgain = earlier.outcome?.error === undefined && (earlier.kind === 'step' || earlier.child?.retryOf);
    const runsAgain = this.#hasDiverged && canRunAgain;
    if (earlier.outcome !== undefined && !runsAgain) operation.apply(earlier.outcome);
    if (earlier.turn === undefined) return;
    operation.position = earlier.turn;
    this.#ordered.set(earlier.turn, operation);
    setDue(this.#order, operation.step, earlier.turn);
  }

  /** Gives an operation that has ended the next position, unless it has one from an earlier run. */
  ended(operation: Operation): void {
    if (operation.hasPosition) return;
    operation.position = ++this.#lastPosition;
    this.#others.push(operation);
  }

  /** Removes and returns the operation whose outcome is next, if it has one yet. */
  take(): Operation | undefined {
    const operation = this.#next();
    if (operation === undefined || this.retried === undefined) return operation;
    this.delivered.push(operation.position);
    if (operation.isKept && isFailure(operation.outcome)) this.recordedFailure = operation;
    return operation;
  }

  #next(): Operation | undefined {
    if (this.missing !== undefined) return undefined;
    const lowestPosition = nextDue(this.#order);
    if (lowestPosition === undefined) {
      this.#hasDiverged ||= this.#others.length > 0;
      return this.#others.shift();
    }
    const operation = this.#ordered.get(lowestPosition);
    assert(operation !== undefined, 'each turn in the heap has an operation');
    if (operation.ended === undefined) return undefined;
    const { position, earlier } = operation;
    takeDue(this.#order, position);
    this.#ordered.delete(position);
    // The old order is enforced only while the retry follows it. A step that ran again under a new idempotency key
    // (`undone`) may have another result, so it ends the old order too.
    const isAsBefore = earlier === this.#expected && (operation.isKept || earlier?.undone === undefined);
    this.#expected = isAsBefore ? this.#earlierByPosition.get(position + 1) : undefined;
    return operation;
  }
}
