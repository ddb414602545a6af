import { getOrInsert, itemAt } from '../../../runtime/collections/lists.js';
import { isOpen, type Operation, type ProcessName } from '../histories/index.js';
import { describeOperation, type CheckOptions, type Model, type Verdict } from '../linearizability/index.js';

/**
 * The result of `checkSequential`. For an illegal history, `order` is the longest valid order. `refusals` then holds
 * the next operation of each process, none of which can extend that order.
 */
export interface SequentialResult {
  readonly verdict: Verdict;
  readonly steps: number;
  readonly order: readonly Operation[];
  readonly refusals: readonly Operation[];
  readonly explanation?: string;
}

/** A point in the backtracking search. */
interface Frame {
  /** For each process, how many of its completed operations are in the order. */
  readonly positions: readonly number[];
  /** The model state of each partition that the order has touched. */
  readonly states: ReadonlyMap<string | null, unknown>;
  /** The operations with an unknown outcome that are in the order. */
  readonly openTaken: ReadonlySet<Operation>;
  /** The operations that can come next. `next` is the index of the first that has not been tried. */
  readonly candidates: readonly Operation[];
  next: number;
  /** The operation that led to this frame. */
  readonly by: Operation | undefined;
}

const CONFIGURATIONS_MAX = 1_000_000;
/** How often the search calls `goesOn`, which lets the caller stop it. */
const ASK_EVERY_STEPS = 4096;

/**
 * Checks sequential consistency (Lamport, 1979): some total order of the operations must respect each process's order
 * and produce every result. Unlike linearizability, it ignores real-time order between processes. It is not
 * compositional, so all keys are searched together. Use it only for small histories.
 */
export function checkSequential<State>(
  model: Model<State>,
  operations: readonly Operation[],
  { stepsMax = Infinity, goesOn = () => true }: CheckOptions = {},
): SequentialResult {
  const search = new SequentialSearch(model, operations);
  while (search.verdict === 'unknown' && search.steps < stepsMax) {
    if (search.steps % ASK_EVERY_STEPS === 0 && !goesOn({ steps: search.steps, parts: 1, partsDone: 0 })) break;
    if (search.isFull) break;
    search.step();
  }
  return search.result();
}

class SequentialSearch<State> {
  verdict: Verdict = 'unknown';
  steps = 0;

  /** The completed operations of each process, in the order in which it invoked them. */
  private readonly processes: readonly (readonly Operation[])[];
  /** The operations with an unknown outcome. Each must follow the first `after` completed operations of its process. */
  private readonly open: readonly { readonly operation: Operation; readonly process: number; readonly after: number }[];
  private readonly completedCount: number;
  /** The keys of the frames visited so far. Orders with the same operations and states have the same future. */
  private readonly seen = new Set<string>();
  /** A number for each operation, for use in those keys. */
  private readonly numbers = new Map<Operation, number>();
  private readonly stack: Frame[] = [];
  /** The longest valid order so far, and the frame at its end. */
  private best: readonly Operation[] = [];
  private bestFrame: Frame;

  constructor(
    private readonly model: Model<State>,
    operations: readonly Operation[],
  ) {
    const inOrder = [...operations].sort((left, right) => left.calledAt - right.calledAt);
    const own = new Map<ProcessName, Operation[]>();
    const open: { readonly operation: Operation; readonly process: ProcessName; readonly after: number }[] = [];
    for (const operation of inOrder) {
      this.numbers.set(operation, this.numbers.size);
      const ownOrder = getOrInsert(own, operation.process, () => []);
      if (isOpen(operation)) open.push({ operation, process: operation.process, after: ownOrder.length });
      else ownOrder.push(operation);
    }
    const names = [...own.keys()];
    this.processes = [...own.values()];
    this.open = open.map((one) => ({ ...one, process: names.indexOf(one.process) }));
    this.completedCount = inOrder.length - open.length;
    const start = names.map(() => 0);
    this.bestFrame = this.frame(start, new Map(), new Set(), undefined);
    this.stack.push(this.bestFrame);
    if (this.completedCount === 0) this.verdict = 'legal';
  }

  get isFull(): boolean {
    return this.seen.size >= CONFIGURATIONS_MAX;
  }

  step(): void {
    this.steps++;
    const frame = this.stack.at(-1);
    if (frame === undefined) {
      this.verdict = 'illegal';
      return;
    }
    const operation = frame.candidates[frame.next++];
    if (operation === undefined) {
      this.stack.pop();
      return;
    }
    const key = this.partOf(operation);
    const state = this.stateOf(frame, key);
    const after = this.model.step(state, operation);
    if (after === undefined) return;
    const isSame = this.model.stateKey(after) === this.model.stateKey(state);
    // An open operation may never take effect, so one that changes nothing can be left out.
    if (isSame && isOpen(operation)) return;
    // Delaying a valid read never helps, so skip the alternatives.
    if (this.model.isRead?.(operation) === true) frame.next = frame.candidates.length;
    this.enter(frame, operation, key, after);
  }

  result(): SequentialResult {
    const { verdict, steps, bestFrame } = this;
    const refusals = bestFrame.candidates.filter((operation) => !isOpen(operation));
    const result = { verdict, steps, order: this.best, refusals };
    if (verdict !== 'illegal') return result;
    const next = refusals.map(
      (operation) => `process ${operation.process} (line ${operation.line}): ${describeOperation(operation)}`,
    );
    return {
      ...result,
      explanation: `not sequentially consistent: the longest valid order has ${this.best.length} operations, and none of these can follow it: ${next.join('; ')}`,
    };
  }

  /** Appends the operation to the order by pushing a frame, unless an equal frame has been visited. */
  private enter(frame: Frame, operation: Operation, key: string | null, after: State): void {
    const positions = [...frame.positions];
    const openTaken = isOpen(operation) ? new Set([...frame.openTaken, operation]) : frame.openTaken;
    if (!isOpen(operation)) {
      const process = this.processes.findIndex((ownOrder, index) => ownOrder[itemAt(positions, index)] === operation);
      positions[process] = itemAt(positions, process) + 1;
    }
    const entered = this.frame(positions, new Map([...frame.states, [key, after]]), openTaken, operation);
    const frameKey = this.keyOfFrame(entered);
    if (this.seen.has(frameKey)) return;
    this.seen.add(frameKey);
    this.stack.push(entered);
    if (positions.reduce((sum, position) => sum + position, 0) === this.completedCount) this.verdict = 'legal';
    // The first frame stands for the empty order.
    const orderLength = this.stack.length - 1;
    if (this.verdict !== 'legal' && orderLength <= this.best.length) return;
    this.best = this.stack.flatMap(({ by }) => (by === undefined ? [] : [by]));
    this.bestFrame = entered;
  }

  private frame(
    positions: readonly number[],
    states: ReadonlyMap<string | null, unknown>,
    openTaken: ReadonlySet<Operation>,
    by: Operation | undefined,
  ): Frame {
    const next = this.processes.flatMap((ownOrder, process) => ownOrder[itemAt(positions, process)] ?? []);
    const reads = next.filter((operation) => this.model.isRead?.(operation) === true);
    const others = next.filter((operation) => this.model.isRead?.(operation) !== true);
    const open = this.open
      .filter(({ operation, process, after }) => !openTaken.has(operation) && itemAt(positions, process) >= after)
      .map(({ operation }) => operation);
    // Reads come first, so that a valid one saves trying the others.
    return { positions, states, openTaken, candidates: [...reads, ...others, ...open], next: 0, by };
  }

  private partOf(operation: Operation): string | null {
    return this.model.partition?.(operation) ?? null;
  }

  private stateOf(frame: Frame, key: string | null): State {
    return frame.states.has(key) ? (frame.states.get(key) as State) : this.model.initial(key);
  }

  private keyOfFrame({ positions, states, openTaken }: Frame): string {
    const held = [...states].map(([key, state]) => `${String(key)}=${this.model.stateKey(state as State)}`).sort();
    const open = [...openTaken]
      .map((operation) => this.numbers.get(operation) ?? 0)
      .sort((left, right) => left - right);
    return JSON.stringify([positions, open, held]);
  }
}
