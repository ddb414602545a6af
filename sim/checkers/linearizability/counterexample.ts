import { itemAt } from '../../../runtime/collections/lists.js';
import type { Operation } from '../histories/index.js';
import { IMPOSSIBLE, type CompiledHistory } from './compiled-history.js';
import type { Refutation } from './decisions/decision.js';
import { describeOperation, describeState, type Model } from './model.js';
import type { DeadEnd } from './search.js';

/** Explains why a history is not linearizable. */
export interface Counterexample {
  readonly key: string | null;
  /** All operations of the partition, in invocation order. */
  readonly operations: readonly Operation[];
  /** The longest valid order found. It contains only operations that started before `culprit` completed. */
  readonly prefix: readonly Operation[];
  /** A description of the state after each operation of the prefix. */
  readonly prefixStates: readonly string[];
  readonly initialState: string;
  /** The first operation whose result is impossible in every order. */
  readonly culprit: Operation;
  /**
   * The operation in `prefix` that makes the result of `culprit` impossible, and the state after it. For a stale read,
   * this is the write that overwrote the value. Absent if no operation in `prefix` changes the state, or if `isArgued`
   * is set.
   */
  readonly conflict?: { readonly operation: Operation; readonly state: string } | undefined;
  /**
   * Explains why `prefix` cannot be continued. The first entry says why `culprit` cannot come next. The other entries
   * say why it does not help to put a concurrent operation before `culprit`.
   */
  readonly refusals: readonly Refusal[];
  /** The first few states that are possible just before `culprit` completes. */
  readonly states: readonly string[];
  /**
   * True if the violation was found by the model's `decide` method instead of by a search. `prefix` then contains only
   * the operations that conflict with `culprit`.
   */
  readonly isArgued?: true;
}

export interface Refusal {
  readonly operation: Operation;
  /** A human-readable explanation. */
  readonly reason: string;
}

/** Builds a counterexample from the point at which the search got stuck. */
export function counterexampleOf<State>(
  history: CompiledHistory<State>,
  key: string | null,
  operations: readonly Operation[],
  { culprit, prefix, state, states }: DeadEnd,
): Counterexample {
  const { model } = history;
  const stateText = (number: number): string => describeState(model, history.stateOf(number));
  const blamed = history.operationOf(culprit);
  // `path[i]` is the state before `prefix[i]`, and `path[i + 1]` is the state after it.
  const path = [history.initialState];
  let reached = history.initialState;
  for (const operation of prefix) {
    reached = history.next(reached, operation);
    path.push(reached);
  }
  const firstDescribed = prefix.length - STATES_DESCRIBED_MAX;
  const prefixStates = path.slice(1).map((at, index) => (index < firstDescribed ? '…' : stateText(at)));
  const index = conflictIndexOf(history, culprit, path);
  const conflict =
    index === undefined
      ? undefined
      : { operation: history.operationOf(itemAt(prefix, index)), state: stateText(itemAt(path, index + 1)) };
  const initialState = stateText(history.initialState);
  return {
    key,
    operations: [...operations].sort((left, right) => left.calledAt - right.calledAt),
    prefix: prefix.map((operation) => history.operationOf(operation)),
    prefixStates,
    initialState,
    culprit: blamed,
    conflict,
    refusals: [
      { operation: blamed, reason: describeConflict({ culprit: blamed, conflict, initialState }, describeWithLine) },
      ...otherRefusalsOf(history, culprit, prefix, state),
    ],
    states: [...new Set(states.map(stateText))],
  };
}

/** Only the last states are described. Describing all could take quadratic time, as with a queue that keeps growing. */
const STATES_DESCRIBED_MAX = 1000;

/** Builds a counterexample from the result of the model's `decide`. */
export function counterexampleOfArgument<State>(
  model: Model<State>,
  key: string | null,
  operations: readonly Operation[],
  { culprit, witnesses, state, reason }: Refutation,
): Counterexample {
  return {
    key,
    operations: [...operations].sort((left, right) => left.calledAt - right.calledAt),
    prefix: witnesses,
    prefixStates: witnesses.map((_, index) => (index === witnesses.length - 1 ? state : '…')),
    initialState: describeState(model, model.initial(key)),
    culprit,
    refusals: [{ operation: culprit, reason: `${describeWithLine(culprit)} is impossible: ${reason}` }],
    states: [state],
    isArgued: true,
  };
}

/**
 * Finds the operation to blame for the impossible result of `culprit`, such as the write that overwrote the value of a
 * stale read. If the result was never possible, picks the last operation that changed the state. Returns an index into
 * the linearized operations, or undefined if none changed the state.
 * @param path The initial state, followed by the state after each linearized operation.
 */
function conflictIndexOf<State>(
  history: CompiledHistory<State>,
  culprit: number,
  path: readonly number[],
): number | undefined {
  const before = path.slice(0, -1);
  const lastPossible = before.findLastIndex((state) => history.next(state, culprit) !== IMPOSSIBLE);
  if (lastPossible >= 0) return lastPossible;
  const lastChange = before.findLastIndex((state, index) => state !== path[index + 1]);
  return lastChange >= 0 ? lastChange : undefined;
}

/**
 * Explains in one sentence why the result of the `culprit` operation is impossible.
 * @param describe Formats an operation together with its location.
 */
export function describeConflict(
  { culprit, conflict, initialState }: Pick<Counterexample, 'culprit' | 'conflict' | 'initialState'>,
  describe: (operation: Operation) => string,
): string {
  if (conflict === undefined) return `${describe(culprit)} is impossible in the initial state, ${initialState}`;
  const { operation, state } = conflict;
  return operation.returnedAt < culprit.calledAt
    ? `${describe(culprit)} conflicts with ${describe(operation)}, which had already completed and left the state at ${state}`
    : `${describe(culprit)} cannot follow the concurrent ${describe(operation)}, which leaves the state at ${state}, and no other order works either`;
}

function describeWithLine(operation: Operation): string {
  const line = operation.line > 0 ? `, line ${operation.line}` : '';
  return `${describeOperation(operation)} (process ${operation.process}${line})`;
}

/** For each operation other than `culprit` that could follow `prefix`, explains why choosing it does not help. */
function otherRefusalsOf<State>(
  history: CompiledHistory<State>,
  culprit: number,
  prefix: readonly number[],
  state: number,
): readonly Refusal[] {
  const done = new Set(prefix);
  const returned = history.operationOf(culprit).returnedAt;
  const stateText = (number: number): string => describeState(history.model, history.stateOf(number));
  const culpritWords = describeOperation(history.operationOf(culprit));
  return history.operations.flatMap((operation, number) => {
    if (number === culprit || done.has(number) || operation.calledAt > returned) return [];
    const after = history.next(state, number);
    // An operation with an unknown outcome cannot help if it leaves the state unchanged.
    if (after === state && history.isOpen(number)) return [];
    const why =
      after === IMPOSSIBLE
        ? `cannot go first either, because the state is ${stateText(state)}`
        : `could go first and leave the state at ${stateText(after)}, but ${culpritWords} is still impossible`;
    return [{ operation, reason: `${describeWithLine(operation)} ${why}` }];
  });
}
