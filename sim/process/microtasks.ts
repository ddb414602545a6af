import type { RunResult } from '../run.js';
import type { RunSpec, Scenario } from '../scenario.js';
import { InvalidRun } from '../world/inputs/invalid-run.js';
import { runInline, type InlineOptions } from '../world/run-inline.js';

// Captured early, because a simulated process and a test's fake timers both replace the globals. A browser has neither.
const { process: hostProcess, setImmediate: hostSetImmediate } = globalThis;
const resolved = Promise.resolve();
const then = Reflect.get(Promise.prototype, 'then');

/**
 * Runs all pending `process.nextTick` and promise callbacks, in Node's own order. V8 ignores the request while a
 * promise callback is on the stack, so call `requireWorkingDrain` first.
 */
export function drainMicrotasks(): void {
  (hostProcess as { _tickCallback?: () => void })._tickCallback?.();
}

export function canDrainMicrotasks(): boolean {
  let hasRun = false;
  void then.call(resolved, () => (hasRun = true));
  drainMicrotasks();
  return hasRun;
}

/**
 * Checks that promise callbacks can be run from here. Otherwise a process would stop at its first `await`, and a buggy
 * program would pass. This also runs the host's own pending callbacks, so that they do not run inside a process.
 */
export function requireWorkingDrain(): void {
  if (canDrainMicrotasks()) return;
  throw new InvalidRun(
    'a scenario with processes cannot run synchronously after an await or at the top level of an ES module, because ' +
      'its promises would never settle; use `await runInlineAsync(scenario, spec, options)`, or wrap the call, as in ' +
      '`await fromEventLoop(() => exploreInline(options))`',
  );
}

/**
 * Calls a synchronous function directly from the event loop, and resolves to its result. Scenarios with processes (see
 * `nodeProcess`) can only run from there, so async code must wrap `exploreInline` and the methods of `RunInProgress`
 * in this function.
 */
export function fromEventLoop<T>(run: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    hostSetImmediate(() => {
      try {
        resolve(run());
      } catch (error) {
        reject(error);
      }
    });
  });
}

/**
 * Runs a scenario once in this thread, like `runInline`. Use it for scenarios with processes (see `nodeProcess`), which
 * `runInline` cannot run from async code. The run blocks the thread until it ends.
 */
export function runInlineAsync(scenario: Scenario, spec: RunSpec, options: InlineOptions): Promise<RunResult> {
  return fromEventLoop(() => runInline(scenario, spec, options));
}
