// Node's Web Crypto validates a call synchronously, and then starts a job in its thread pool. So each call goes to Node
// first. If no job starts, Node's promise settles without the event loop, and has exactly the real outcome.
import { webcrypto } from 'node:crypto';
import { types } from 'node:util';
import { withIgnoredResources } from '../resource-watch.js';
import type { Parameters } from './web-algorithms.js';

type Method = (...args: never[]) => Promise<unknown>;

const CHEAP = { bytes: 1_024, iterations: 1, modulusLength: 512 };

/** Returns a method that calls `simulated` only with arguments that Node's method accepts. */
export function validated<M extends Method>(name: keyof webcrypto.SubtleCrypto, simulated: M): M {
  const real = (webcrypto.subtle[name] as (...args: unknown[]) => Promise<unknown>).bind(webcrypto.subtle);
  return ((...args) => {
    const { result, hasResources } = withIgnoredResources(() => real(...args.map(cheapened)));
    void result.catch(() => undefined);
    return hasResources ? simulated(...args) : real(...args);
  }) as M;
}

/** Nobody reads the result of Node's job, so it should do little work. */
function cheapened(argument: unknown): unknown {
  if (types.isArrayBuffer(argument) && argument.byteLength > CHEAP.bytes) return argument.slice(0, CHEAP.bytes);
  if (ArrayBuffer.isView(argument) && argument.byteLength > CHEAP.bytes)
    return new Uint8Array(argument.buffer, 0, CHEAP.bytes);
  for (const field of ['iterations', 'modulusLength'] as const) {
    const value = (argument as Parameters | null | undefined)?.[field];
    if (typeof value === 'number' && value > CHEAP[field] && value < 2 ** 31)
      return Object.create(argument as object, { [field]: { value: CHEAP[field], enumerable: true } });
  }
  return argument;
}

/**
 * Whether this release of Node rejects AES-KW data of fewer than two blocks. Only a job would show that, so this
 * function tests the stricter `getRandomValues` that came with the same change (nodejs/node#66237).
 */
export function rejectsShortKeyWrap(): boolean {
  try {
    webcrypto.getRandomValues(null as never);
  } catch (error) {
    return (error as Error).name === 'TypeError';
  }
  return false;
}

/** Web Crypto reports every failure of OpenSSL with the same error. */
export function asOperation<T>(work: () => T): T {
  try {
    return work();
  } catch (cause) {
    throw Object.assign(new DOMException('The operation failed for an operation-specific reason', 'OperationError'), {
      cause,
    });
  }
}
