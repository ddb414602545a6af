import { getBuiltinModule } from 'node:process';
import { inspect } from 'node:util';
import { onHost } from '../globals.js';
import type { Process } from '../process.js';

export type Exports = Record<string, unknown>;

const hostModules = new Map<string, unknown>();

/** Returns the real version of a built-in module. */
export function hostModule<T = Exports>(name: string): T {
  // A module that loads for the first time may keep the globals that it sees.
  if (!hostModules.has(name))
    hostModules.set(
      name,
      onHost(() => getBuiltinModule(`node:${name}`)),
    );
  return hostModules.get(name) as T;
}

export function patchedModule(name: string, replacements: object): Exports {
  const real = hostModule(name);
  const copy: Exports = {};
  onHost(() => {
    for (const key of Object.keys(real)) if (!(key in replacements)) copy[key] = real[key];
  });
  return Object.assign(copy, replacements);
}

/** Returns a function that refuses to run. It can also be called with `new`, or be extended. */
export function refusedFunction(process: Process, what: string, remedy: string): () => object {
  return function (): object {
    return process.obstacles.meet({ what, remedy });
  };
}

/**
 * Returns a copy of a built-in module whose functions refuse to run, except for the given replacements. Importing it
 * succeeds, because many packages import a module that they use only in some configurations.
 */
export function refusedModule(process: Process, name: string, remedy: string, replacements: object = {}): Exports {
  const refused = Object.entries(hostModule(name))
    .filter(([, value]) => typeof value === 'function')
    .map(([key]) => [key, refusedFunction(process, `${name}.${key}()`, remedy)]);
  return patchedModule(name, { ...Object.fromEntries(refused), ...replacements });
}

/** The error that Node throws for an argument of the wrong type. */
export function invalidType(name: string, expected: string, value: unknown): TypeError {
  const message = `The "${name}" argument must be of type ${expected}. Received ${value === null ? 'null' : typeof value}`;
  return Object.assign(new TypeError(message), { code: 'ERR_INVALID_ARG_TYPE' });
}

/** The error that Node throws for a number that is out of range. */
export function outOfRange(name: string, range: string, value: unknown): RangeError {
  const error = new RangeError(
    `The value of "${name}" is out of range. It must be ${range}. Received ${inspect(value)}`,
  );
  return Object.assign(error, { code: 'ERR_OUT_OF_RANGE' });
}

export function requireFunction(name: string, value: unknown): void {
  if (typeof value !== 'function') throw invalidType(name, 'function', value);
}

/** The error with which Node's APIs reject when their signal is aborted. */
export function abortError(signal: AbortSignal): Error {
  const error = new Error('The operation was aborted', { cause: signal.reason });
  return Object.assign(error, { name: 'AbortError', code: 'ABORT_ERR' });
}
