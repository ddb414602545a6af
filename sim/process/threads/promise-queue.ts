// A worker must make progress while the main thread is blocked in `Atomics.wait`, as pino's is when it flushes. V8's
// queue of promise callbacks cannot be run then: it holds the main thread's, and is often already running. But a `vm`
// context can have its own queue, which gets every callback that is a function of that context.
import { finished, type Readable } from 'node:stream';
import { createContext, Script } from 'node:vm';
import type { Replacement } from '../globals.js';

const THEN = new Script(
  `(then) => function (onValue, onError) {
  return then.call(
    this,
    (value) => (typeof onValue === 'function' ? onValue(value) : value),
    (error) => { if (typeof onError === 'function') return onError(error); throw error; },
  );
}`,
  { filename: 'node:promise' },
);
const NOTHING = new Script('');

const hostThen = Reflect.get(Promise.prototype, 'then');

/** Holds the callbacks of `then`. A native `await` bypasses it, so the worker's modules are compiled without them. */
export class PromiseQueue {
  private readonly context = createContext({}, { microtaskMode: 'afterEvaluate' });
  readonly replacements: readonly Replacement[] = [
    [Promise.prototype, 'then', (THEN.runInContext(this.context) as (then: unknown) => unknown)(hostThen)],
  ];

  drain(): void {
    NOTHING.runInContext(this.context);
  }
}

/** Takes the place of a stream's async iterator, which has a native `await`. Most of pino's transports use it. */
export function iterateStream(this: Readable): AsyncIterableIterator<unknown> {
  const waiting: (() => void)[] = [];
  const wake = (): void => waiting.splice(0).forEach((resume) => resume());
  let end: { readonly error: Error | null | undefined } | undefined;
  finished(this.on('readable', wake), { writable: false }, (error) => {
    end = { error };
    wake();
  });
  const close = (): Promise<IteratorResult<unknown>> => {
    this.destroy();
    return Promise.resolve({ done: true, value: undefined });
  };
  const next = (): Promise<IteratorResult<unknown>> => {
    const value: unknown = this.destroyed ? null : this.read();
    if (value !== null) return Promise.resolve({ done: false, value });
    if (end === undefined) return new Promise<void>((resume) => waiting.push(resume)).then(next);
    return end.error ? Promise.reject(end.error) : close();
  };
  const iterator = { next, return: close, [Symbol.asyncIterator]: () => iterator };
  return iterator;
}
