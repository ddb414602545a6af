import { ownerOfRunningCode, type CodeOwner } from '../../service/process/user-code.js';

type Emit = (event: string | symbol, ...args: unknown[]) => boolean;

const owners = new WeakMap<object, FunctionOwner>();
/** The `process.emit` that this module has installed. */
let installed: Emit | undefined;

/**
 * Owns the code of a durable function outside its steps. The function may await a rejected promise days later, in
 * another process. Node would end the process for that rejection, and every replay would end the next one.
 */
export class FunctionOwner implements CodeOwner {
  /** The errors of the rejected promises that have no handler yet. */
  readonly unhandled = new Map<object, unknown>();

  constructor(readonly name: string) {
    // A library such as signal-exit puts the original method back when it is done.
    if (process.emit !== installed) hideRejections();
  }

  /** An uncaught error is reported at a time that a replay cannot repeat, so it must not affect the run. */
  failed(): boolean {
    return false;
  }
}

/** A listener would not do: it would silence all other rejections, and the application's listener could still exit. */
function hideRejections(): void {
  const emit = process.emit.bind(process) as Emit;
  installed = (event, ...args) => isOfFunction(event, args) || emit(event, ...args);
  process.emit = installed as typeof process.emit;
}

function isOfFunction(event: string | symbol, [first, second]: readonly unknown[]): boolean {
  if (event === 'rejectionHandled') return owners.get(first as object)?.unhandled.delete(first as object) === true;
  const owner = event === 'unhandledRejection' ? ownerOfRunningCode() : undefined;
  if (!(owner instanceof FunctionOwner)) return false;
  owners.set(second as object, owner);
  owner.unhandled.set(second as object, first);
  return true;
}
