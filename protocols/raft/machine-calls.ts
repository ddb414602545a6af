import {
  COMMAND_APPLIED,
  type AppliedCommand,
  type CommandWatcher,
  type Observation,
} from '../../runtime/actor/observation.js';
import { warnOfBug } from '../../runtime/actor/turn.js';
import { nearest } from '../../runtime/parsing/did-you-mean.js';
import {
  copyPlain,
  isPlain,
  messageOfThrown,
  NEVER_MUTATES,
  toPlain,
  type Converted,
  type Plain,
} from '../../runtime/schema/data.js';
import { assertStorable } from '../../runtime/schema/lost-contents.js';
import { stateToPlain } from '../../runtime/schema/state-image.js';
import { Digest } from './log/digest.js';
import type { LogEntry } from './log/log.js';
import type { AnyStateMachine, Applied, ImageInParts } from './machine.js';
import type { Applied as AppliedRequest } from './sessions/sessions.js';

/*
 * Every call into the state machine goes through this module. A user's machine may keep, change and return any value,
 * so it gets copies, and the log, the deduplication table and the snapshots get copies of what it returns.
 */

/** The part of a `RaftTurn` that these calls need. */
interface MachineTurn {
  readonly context: object;
  readonly state: { readonly replica: { readonly machine: unknown }; readonly originals: ReadonlyMap<number, Plain> };
  readonly machine: AnyStateMachine;
}

export function isOwnMachine(machine: AnyStateMachine): boolean {
  return NEVER_MUTATES in machine;
}

/** The key of the observations that a command of a `stateMachine` has made. They are copies, and plain data. */
export const OBSERVED = Symbol('observations of a command');
export type ObservedApplied = Applied & { readonly [OBSERVED]?: readonly Observation[] | undefined };

/** What a command has returned. A result that cannot be sent is replaced by null, and `unsendable` says why. */
export type CommandEffect = ObservedApplied & { readonly unsendable?: string; readonly isNoticeLost?: boolean };

/** Applies a committed command. An exception stops the member, because the state may be half changed. */
export function applyCommand(turn: MachineTurn, command: Plain, index: number): CommandEffect {
  const { state, machine } = turn;
  const original = state.originals.get(index);
  if (isOwnMachine(machine)) return machine.apply(state.replica.machine, command, index, original);
  const applied: Partial<ObservedApplied> | undefined = machine.apply(
    state.replica.machine,
    copyPlain(command),
    index,
    copyPlain(original),
  );
  const result = sendable(turn, applied?.result, 'result');
  const own = result.ok
    ? { result: result.value, [OBSERVED]: applied?.[OBSERVED] }
    : { result: null, unsendable: result.reason };
  if (applied?.notice === undefined) return own;
  const notice = sendable(turn, applied.notice, 'notice');
  return notice.ok ? { ...own, notice: notice.value } : { ...own, isNoticeLost: true };
}

/** Returns a result from a snapshot. A stored snapshot can hold results that were never validated. */
export function storedResult(turn: MachineTurn, result: Plain): Converted {
  return isOwnMachine(turn.machine) || isPlain(result) ? { ok: true, value: result } : sendable(turn, result, 'result');
}

export function runQuery({ state, machine }: MachineTurn, query: Plain): Converted {
  if (isOwnMachine(machine)) return { ok: true, value: machine.query(state.replica.machine, query) };
  return attempt('query', () => machine.query(state.replica.machine, copyPlain(query)));
}

/** Returns the packed command, or undefined if the machine leaves the command as it is. */
export function packCommand({ state, machine }: MachineTurn, command: Plain): Converted | undefined {
  if (machine.pack === undefined) return undefined;
  if (isOwnMachine(machine)) {
    const value = machine.pack(state.replica.machine, command);
    return value === undefined ? undefined : { ok: true, value };
  }
  let packed: Plain | undefined = null;
  const converted = attempt('pack', () => (packed = machine.pack?.(state.replica.machine, copyPlain(command))));
  return packed === undefined ? undefined : converted;
}

/** Throws if the machine fails, because a subscriber could not tell any other value from the summary. */
export function summaryOf({ state, machine }: MachineTurn): Plain {
  if (isOwnMachine(machine)) return machine.summary?.(state.replica.machine) ?? null;
  const summary = attempt('summary', () => machine.summary?.(state.replica.machine));
  if (summary.ok) return summary.value;
  throw new TypeError(summary.reason);
}

/** Returns the state as plain data. Throws if a part of it would not come back as it is. */
export function imageOf(machine: AnyStateMachine, state: unknown): Plain {
  if (machine.toImage === undefined) return stateToPlain(state);
  const image = machine.toImage(state);
  return isOwnMachine(machine) ? image : storable(image, 'toImage(): result');
}

export function imagePartsOf(machine: AnyStateMachine): ImageInParts<unknown> | undefined {
  const { inParts } = machine;
  if (inParts === undefined || isOwnMachine(machine)) return inParts;
  const { restoring } = inParts;
  return {
    begin: (state) => copyPlain(storable(inParts.begin(state), 'inParts.begin(): result')),
    next: (state, most) => copyPlain(storable(inParts.next(state, most), 'inParts.next(): result')),
    end: (state) => inParts.end(state),
    ...(restoring && {
      restoring: { list: restoring.list, restore: (image, parts) => restoring.restore(image, copyPlain(parts)) },
    }),
  };
}

function storable<T>(value: T, path: string): T {
  if (!isPlain(value)) assertStorable(value, path);
  return value;
}

/** The command has taken effect on every member, so a value that cannot be sent must not stop them. */
function sendable({ context }: MachineTurn, value: unknown, name: 'result' | 'notice'): Converted {
  const converted = toPlain(value, name);
  if (!converted.ok) warnOfBug(context, name, `apply() returned a ${name} that cannot be sent: ${converted.reason}`);
  return converted;
}

/** Calls a method that does not change the state, so its failure need not stop the member. */
function attempt(method: string, call: () => unknown): Converted {
  try {
    return toPlain(call(), `${method}(): result`);
  } catch (error) {
    return { ok: false, reason: `${method}() threw: ${messageOfThrown(error)}` };
  }
}

/** `toImage` throws this if the state may not be stored yet. Any other exception halts the member. */
export class SnapshotPostponed extends Error {}

/** The methods whose misspelling would matter. `pack` only saves space, and resembles too many names, such as `ack`. */
const METHODS = Object.freeze(['init', 'apply', 'query', 'toImage', 'ofImage', 'summary']);

/** Throws TypeError for a misspelt method, and for a first state that no snapshot could store. */
export function checkMachine(machine: AnyStateMachine): void {
  if (isOwnMachine(machine)) return;
  const absent = METHODS.filter((method) => !(method in machine));
  // A machine may have fields and helpers of its own, so only a function with a near miss is an error.
  for (const [name, value] of Object.entries(machine)) {
    const meant = typeof value === 'function' && !METHODS.includes(name) ? nearest(name, absent) : undefined;
    if (meant !== undefined) throw new TypeError(`a state machine has no method ${name}; did you mean ${meant}?`);
  }
  if (machine.toImage === undefined) imageOf(machine, machine.init());
}

/** What Raft needs in order to do a `stateMachine`'s work in short turns. Its state can be large whatever its log and last snapshot are. */
export interface InSteps<State> {
  /** Whether one turn is enough for a snapshot. */
  isSmall(state: State): boolean;
  /** Like `ofImage`, but the state is ready only once `continueRestoring` has returned true. */
  startRestoring(image: Plain): State;
  continueRestoring(state: State): boolean;
  /** Calls `apply`, which applies one entry. If its command is long, nothing changes and the result is undefined. */
  unlessLong<Result>(state: State, apply: () => Result): Result | undefined;
  /** Names a slow command in a warning. Returns undefined for the machine's own entries. */
  nameOf(command: Plain): string | undefined;
}

export const IN_STEPS = Symbol('work in steps');

export function stepsOf(machine: AnyStateMachine): InSteps<unknown> | undefined {
  return (machine as { readonly [IN_STEPS]?: InSteps<unknown> })[IN_STEPS];
}

/** A machine's method that returns the part of a command that stays the same in every retry. */
export const INPUT_OF = Symbol('input of a command');

/**
 * Returns undefined if the machine's commands are not compared. Orrery's own machines generate their request ids, and
 * `pack` can turn one command into different entries.
 */
export function inputHashOf(machine: AnyStateMachine, command: Plain): number | undefined {
  if (isOwnMachine(machine) || machine.pack !== undefined) return undefined;
  const inputOf = (machine as { readonly [INPUT_OF]?: (command: Plain) => Plain })[INPUT_OF];
  const digest = new Digest();
  digest.plainInAnyOrder(inputOf === undefined ? command : inputOf(command));
  return digest.value();
}

/** A machine's method that Raft calls after it has applied a request outside a session. */
export const REQUEST_APPLIED = Symbol('request applied');
export type RequestApplied<State> = (state: State, entry: LogEntry, outcome: AppliedRequest) => void;

export function reportApplied({ state, machine }: MachineTurn, entry: LogEntry, outcome: AppliedRequest): void {
  const report = (machine as { readonly [REQUEST_APPLIED]?: RequestApplied<unknown> })[REQUEST_APPLIED];
  report?.(state.replica.machine, entry, outcome);
}

/** A machine's method that describes a command and its result in the user's terms. It returns undefined for its own entries. */
export const DESCRIBE = Symbol('describe a command');
export type Describe = (
  command: Plain,
  result: Plain,
) => Pick<AppliedCommand, 'name' | 'code' | 'input' | 'outcome'> | undefined;

export function showCommand(
  { context, machine }: MachineTurn,
  entry: { readonly requestId: string; readonly command: Plain },
  index: number,
  result: Plain,
): void {
  const show = (context as CommandWatcher)[COMMAND_APPLIED];
  const described = show && (machine as { readonly [DESCRIBE]?: Describe })[DESCRIBE]?.(entry.command, result);
  if (described) show?.({ ...described, index, requestId: entry.requestId, statePath: 'replica.machine.data' });
}
