import type { Plain } from '../../../runtime/schema/data.js';
import { isOpen, type Operation } from '../histories/index.js';
import type { Decision } from './decisions/decision.js';

/**
 * The sequential specification of an object, which a history is checked against.
 *
 * `step` must be a pure function and must not mutate the state.
 */
export interface Model<State> {
  readonly name: string;
  /** Returns the initial state of the object, or of the partition `key`. */
  initial(key: string | null): State;
  /**
   * Returns the state after the operation, or undefined if the operation's result is impossible in this state. An
   * undefined `result` is unknown and must match any result.
   */
  step(state: State, operation: Operation): State | undefined;
  /** Returns a key that is equal for equivalent states and different for all others. */
  stateKey(state: State): string | number;
  /**
   * Returns the partition that the operation belongs to. Operations in different partitions must be independent. Each
   * partition is checked separately, which is much faster. Default: a single partition.
   */
  partition?(operation: Operation): string | null;
  /**
   * Returns the operation's equivalence class. Operations of the same class must behave identically in every state.
   * Fewer classes make the search faster. Default: each operation has its own class.
   */
  classOf?(operation: Operation): string;
  /**
   * Returns true if the operation never changes the state. The search linearizes such operations as early as possible.
   * Default: false.
   */
  isRead?(operation: Operation): boolean;
  /**
   * An optional decision procedure that is faster than the search and must agree with it. It is called once per
   * partition, with the operations in invocation order. Return undefined to fall back to the search.
   */
  decide?(operations: readonly Operation[]): Decision;
  /** Validates an operation. Returns an error message if the model does not support it, otherwise undefined. */
  fault?(operation: Operation): string | undefined;
  /** Formats a state for counterexamples. */
  describeState?(state: State): string;
}

/** Thrown when a model's `step` turns out not to be pure. */
export class ImpureModel extends Error {
  constructor(name: string) {
    super(
      `the model ${name} gave different results for the same input: step() must be a pure function that does not mutate its arguments`,
    );
    this.name = 'ImpureModel';
  }
}

/** Formats an operation, for example `cas([1,2])` or `read() → 3`. An unknown outcome is shown as `write(4) → ?`. */
export function describeOperation(operation: Operation): string {
  const { argument, result } = operation;
  const called = describeCall(operation);
  if (isOpen(operation)) return `${called} → ?`;
  if (result === false) return `${called} → refused`;
  return result === undefined || isEcho(argument, result) ? called : `${called} → ${textOf(result)}`;
}

/** Formats an operation without its result, for example `write(x, 4)`. */
export function describeCall({ f, key, argument }: Operation): string {
  const about = [...(key === null ? [] : [key]), ...(argument === null ? [] : [textOf(argument)])];
  return `${f}(${about.join(', ')})`;
}

export function describeState<State>(model: Model<State>, state: State): string {
  return model.describeState?.(state) ?? String(model.stateKey(state));
}

export function textOf(value: Plain): string {
  if (value === null) return 'nil';
  if (typeof value === 'number' || typeof value === 'boolean') return String(value);
  const text = JSON.stringify(endsOf(value));
  return text.length <= TEXT_MAX ? text : `${text.slice(0, TEXT_MAX / 2)}…${text.slice(-TEXT_MAX / 2)}`;
}
const TEXT_MAX = 60;

/** Keeps only both ends of a long list or string, so that a state with a million items is not serialised in full. */
function endsOf(value: Plain): Plain {
  if (typeof value === 'string' && value.length > 2 * TEXT_MAX)
    return value.slice(0, TEXT_MAX) + value.slice(-TEXT_MAX);
  if (!Array.isArray(value) || value.length <= 2 * TEXT_MAX) return value;
  return [...(value.slice(0, TEXT_MAX) as readonly Plain[]), ...(value.slice(-TEXT_MAX) as readonly Plain[])];
}

/** True if the result only repeats the argument. Jepsen records this for operations that have no result. */
function isEcho(argument: Plain, result: Plain): boolean {
  return argument !== null && JSON.stringify(argument) === JSON.stringify(result);
}
