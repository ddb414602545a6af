import { nextTurn, virtualTime } from '../../runtime/node/real-time.js';
import { ownerOfRunningCode, type CodeOwner } from '../../service/process/user-code.js';
import type { Races } from './races/races.js';

type Emit = (event: string | symbol, ...args: unknown[]) => boolean;

/** The owner of each promise whose rejection has been hidden. */
const owners = new WeakMap<object, FunctionOwner>();
/** The `process.emit` that this module has installed. */
let installed: Emit | undefined;
/** The pending result of `rejectionsReported` in real time. */
let reported: Promise<void> | undefined;

/**
 * Owns the code of a durable function outside its steps, and hides that code's unhandled rejections from Node.
 *
 * A function may start a step, sleep for a day, and only then await the step. If the step fails, Node would end the
 * process for an unhandled rejection, and every replay would end the next process.
 */
export class FunctionOwner implements CodeOwner {
  /** The errors of the rejected promises that have no handler yet. */
  readonly unhandled = new Map<object, unknown>();

  constructor(
    readonly name: string,
    readonly races: Races,
  ) {
    // A library such as signal-exit puts the original method back when it is done.
    if (process.emit !== installed) hideRejections();
  }

  /** An uncaught error is reported at a time that a replay cannot repeat, so it must not affect the run. */
  failed(): boolean {
    return false;
  }
}

/**
 * Resolves once Node has reported the unhandled rejections and the late handlers so far, which it does only after the
 * current turn of the event loop.
 *
 * Functions that end together are resumed together, so that their runs share the writes of their ends, and the next
 * runs start together too. A virtual clock may drop its timers with a simulated process, so it shares none.
 */
export function rejectionsReported(): Promise<void> {
  if (virtualTime() !== undefined) return nextTurn();
  return (reported ??= nextTurn().then(() => (reported = undefined)));
}

/**
 * Wraps `process.emit`. A listener for `unhandledRejection` would not do: it would silence all other rejections, and
 * the application's own listener could still end the process.
 */
function hideRejections(): void {
  const emit = process.emit.bind(process) as Emit;
  installed = (event, ...args) => takeEvent(event, args) || emit(event, ...args);
  process.emit = installed as typeof process.emit;
}

/** Keeps `unhandled` up to date. Returns true if the event is about a promise of a durable function. */
function takeEvent(event: string | symbol, args: readonly unknown[]): boolean {
  if (event === 'rejectionHandled') {
    const [promise] = args as [Promise<unknown>];
    return owners.get(promise)?.unhandled.delete(promise) === true;
  }
  if (event !== 'unhandledRejection') return false;
  const owner = ownerOfRunningCode();
  if (!(owner instanceof FunctionOwner)) return false;
  const [error, promise] = args as [unknown, Promise<unknown>];
  owners.set(promise, owner);
  owner.unhandled.set(promise, error);
  return true;
}
