import { assert } from '../../runtime/assert.js';
import { newDueTimes, nextDue, setDue, takeDue } from '../../runtime/collections/timer-heap.js';
import {
  canRunAgain,
  isFailure,
  type Earlier,
  type JournalRecord,
  type Retried,
} from '../../service/journal/records.js';
import type { Operation } from './operation.js';
import { RetryGuard } from './retry/guard.js';

/**
 * Decides the order in which the function gets its outcomes. That is the order of the journal, except in a retry from
 * a failed step. There the steps of the earlier runs come first and in their old order, even those that run again.
 * Otherwise concurrent chains could swap their step ids and random values, and a race could have another winner.
 */
export class Deliveries {
  readonly retried: Retried | undefined;
  readonly guard: RetryGuard | undefined;
  /** In a retry, the turns that have been delivered. */
  readonly delivered: number[] = [];
  /** The latest failure of an earlier run that has been delivered. */
  recordedFailure: Operation | undefined;
  #turns = 0;
  readonly #earlier = new Map<string, Earlier>();
  readonly #earlierByTurn = new Map<number, Earlier>();
  /** The undelivered operations that have a turn from an earlier run. */
  readonly #ordered = new Map<number, Operation>();
  /** A heap of the turns in `#ordered`, which gives the lowest one. */
  readonly #order = newDueTimes();
  /** The undelivered operations that have ended and have no turn from an earlier run. */
  readonly #others: Operation[] = [];
  /** The step that must come next. There is none after the position of the failed step. */
  #expected: Earlier | undefined;
  /** Whether the function has had an outcome without an old turn, such as that of the failed step. */
  #hasDiverged = false;

  constructor(records: readonly JournalRecord[], hasNewInput: boolean) {
    this.retried = records[1]?.type === 'retried' ? records[1] : undefined;
    if (this.retried === undefined) return;
    this.#turns = this.retried.turns;
    for (const record of records) {
      if (record.type !== 'earlier') continue;
      this.#earlier.set(record.id, record);
      if (record.turn !== undefined) this.#earlierByTurn.set(record.turn, record);
    }
    this.#expected = this.#earlierByTurn.get(1);
    if (this.retried.isChecked) this.guard = new RetryGuard(this.#earlier, this.retried.drawTurns ?? [], hasNewInput);
  }

  /** The step that the earlier runs had next, if the function has not called it. */
  get missing(): Earlier | undefined {
    const turn = this.#expected?.turn;
    return turn === undefined || this.#ordered.has(turn) ? undefined : this.#expected;
  }

  /** The operations that are waiting for their turn. */
  get awaited(): Iterable<Operation> {
    return [...this.#ordered.values(), ...this.#others];
  }

  /** Gives the operation what the earlier runs know about it. */
  requested(operation: Operation): void {
    const earlier = this.#earlier.get(operation.step);
    if (earlier?.kind === operation.kind) operation.earlier = earlier;
    this.guard?.requested(operation);
    if (earlier?.kind !== operation.kind) return;
    const runsAgain = this.#hasDiverged && canRunAgain(earlier);
    if (earlier.outcome !== undefined && !runsAgain) operation.apply(earlier.outcome);
    if (earlier.turn === undefined) return;
    operation.turn = earlier.turn;
    this.#ordered.set(earlier.turn, operation);
    setDue(this.#order, operation.step, earlier.turn);
  }

  ended(operation: Operation): void {
    if (operation.hasTurn) return;
    operation.turn = ++this.#turns;
    this.#others.push(operation);
  }

  /** Removes and returns the operation whose outcome is next, if it has one yet. */
  take(): Operation | undefined {
    const operation = this.#next();
    if (operation === undefined || this.retried === undefined) return operation;
    this.guard?.delivering(operation);
    if (this.guard?.stopReason !== undefined) return undefined;
    this.delivered.push(operation.turn);
    if (operation.isKept && isFailure(operation.outcome)) this.recordedFailure = operation;
    return operation;
  }

  #next(): Operation | undefined {
    if (this.missing !== undefined) return undefined;
    const lowestTurn = nextDue(this.#order);
    if (lowestTurn === undefined) {
      this.#hasDiverged ||= this.#others.length > 0;
      return this.#others.shift();
    }
    const operation = this.#ordered.get(lowestTurn);
    assert(operation !== undefined, 'each turn in the heap has an operation');
    if (operation.ended === undefined) return undefined;
    const { turn, earlier } = operation;
    takeDue(this.#order, turn);
    this.#ordered.delete(turn);
    // The old order is enforced only while the retry follows it. Without a guard, it ends at a compensated step too.
    const isAsBefore = earlier === this.#expected && (this.guard !== undefined || earlier?.undone === undefined);
    this.#expected = isAsBefore ? this.#earlierByTurn.get(turn + 1) : undefined;
    return operation;
  }
}
