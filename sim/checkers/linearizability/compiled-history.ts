import { assert, required } from '../../../runtime/assert.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import { isOpen, type Operation } from '../histories/index.js';
import { ImpureModel, type Model } from './model.js';

/** Used in place of a state number when the model rejects the operation. */
export const IMPOSSIBLE = -1;
/** Used in place of an operation number when there is no operation. */
export const NONE = -1;

/** Marks a transition in `rows` that has not been computed. */
const UNKNOWN_YET = -2;
/** With more classes than this, a row for each state would waste memory, so a map holds the transitions. */
const ROW_CLASSES_MAX = 256;
const REMEMBERED_MAX = 2_000_000;

/**
 * A history in which operations and model states are represented by integers, for fast searching. Completed operations
 * get the lowest numbers, followed by the operations with an unknown outcome. Both groups are in invocation order.
 * State transitions are memoised, so `model.step` runs only once for each state and each class of equivalent operations
 * (see `Model.classOf`).
 */
export class CompiledHistory<State> {
  readonly operations: readonly Operation[];
  readonly count: number;
  /** The number of completed operations, which is also the number of the first operation with an unknown outcome. */
  readonly completedCount: number;
  /** Indexed by operation: 1 if the operation is read-only. */
  readonly isRead: Uint8Array;
  /**
   * Two timed-out `write(1)` calls are interchangeable, so the search only needs to try them in invocation order. This
   * array links such operations: those with an unknown outcome and the same `classOf`. Each one points to its
   * predecessor, or to NONE.
   */
  readonly twinBefore: Int32Array;
  /** Events in time order. `n` is the invocation of operation n, and `~n` is its completion. */
  readonly events: Int32Array;
  readonly initialState: number;

  private readonly classes: Int32Array;
  private readonly classCount: number;
  private readonly states: State[] = [];
  private readonly stateNumbers = new Map<string | number, number>();
  /** The memoised transitions, as `rows[state][class]`. With too many classes for that, `remembered` holds them. */
  private readonly rows: Int32Array[] = [];
  private readonly remembered = new Map<number, number>();

  constructor(
    readonly model: Model<State>,
    key: string | null,
    operations: readonly Operation[],
  ) {
    const inOrder = [...operations].sort((left, right) => left.calledAt - right.calledAt);
    const completed = inOrder.filter((operation) => !isOpen(operation));
    this.operations = [...completed, ...inOrder.filter(isOpen)];
    this.count = this.operations.length;
    for (const { calledAt, returnedAt } of this.operations)
      assert(calledAt <= returnedAt, 'an operation cannot complete before it is invoked');
    this.completedCount = completed.length;
    this.isRead = Uint8Array.from(this.operations, (operation) => (model.isRead?.(operation) === true ? 1 : 0));
    const numbers = new Map<string, number>();
    this.classes = Int32Array.from(this.operations, (operation, index) => {
      const name = model.classOf?.(operation) ?? `${index}`;
      return getOrInsert(numbers, name, () => numbers.size);
    });
    this.classCount = numbers.size;
    this.twinBefore = this.findTwins();
    this.events = this.orderEvents();
    this.initialState = this.numberOf(model.initial(key));
  }

  get stateCount(): number {
    return this.states.length;
  }

  stateOf(number: number): State {
    return required(this.states[number], `state ${number}`);
  }

  operationOf(number: number): Operation {
    return required(this.operations[number], `operation ${number}`);
  }

  isOpen(operation: number): boolean {
    return operation >= this.completedCount;
  }

  /** The state after the operation, or IMPOSSIBLE. */
  next(state: number, operation: number): number {
    const classNumber = this.classes[operation] ?? 0;
    if (this.classCount > ROW_CLASSES_MAX) return this.nextRemembered(state, classNumber, operation);
    const row = this.rows[state] ?? this.newRow(state);
    const known = row[classNumber] ?? UNKNOWN_YET;
    if (known !== UNKNOWN_YET) return known;
    const found = this.stepModel(state, operation);
    row[classNumber] = found;
    return found;
  }

  private nextRemembered(state: number, classNumber: number, operation: number): number {
    const pair = state * this.classCount + classNumber;
    const known = this.remembered.get(pair);
    if (known !== undefined) return known;
    const found = this.stepModel(state, operation);
    if (this.remembered.size >= REMEMBERED_MAX) this.remembered.clear();
    this.remembered.set(pair, found);
    return found;
  }

  private newRow(state: number): Int32Array {
    const row = new Int32Array(this.classCount).fill(UNKNOWN_YET);
    this.rows[state] = row;
    return row;
  }

  private stepModel(state: number, operation: number): number {
    const before = this.stateOf(state);
    const after = this.model.step(before, this.operationOf(operation));
    if (after === undefined) return IMPOSSIBLE;
    const number = this.numberOf(after);
    // `step` returned the object that it was given, but with different contents, so it mutated its input. The search
    // reuses state objects when it backtracks, so its result would be unreliable.
    if (after === before && number !== state) throw new ImpureModel(this.model.name);
    return number;
  }

  private numberOf(state: State): number {
    const key = this.model.stateKey(state);
    const known = this.stateNumbers.get(key);
    if (known !== undefined) return known;
    const number = this.states.length;
    this.states.push(state);
    this.stateNumbers.set(key, number);
    return number;
  }

  private findTwins(): Int32Array {
    const last = new Map<number, number>();
    const twins = new Int32Array(this.count).fill(NONE);
    for (let operation = this.completedCount; operation < this.count; operation++) {
      const classNumber = this.classes[operation] ?? 0;
      twins[operation] = last.get(classNumber) ?? NONE;
      last.set(classNumber, operation);
    }
    return twins;
  }

  private orderEvents(): Int32Array {
    const { completedCount } = this;
    const events = new Int32Array(this.count + completedCount);
    for (let operation = 0; operation < this.count; operation++) events[operation] = operation;
    for (let operation = 0; operation < completedCount; operation++) events[this.count + operation] = ~operation;
    const timeOf = (event: number): number =>
      event < 0 ? this.operationOf(~event).returnedAt : this.operationOf(event).calledAt;
    // An invocation sorts before a completion with the same time, so that the two operations count as concurrent.
    return events.sort((left, right) => timeOf(left) - timeOf(right) || Number(left < 0) - Number(right < 0));
  }
}
