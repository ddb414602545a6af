import type { WorkPort, WorkResult } from '../../ports.js';
import type { Plain } from '../../schema/data.js';
import { messageOfThrown, toPlain } from '../../schema/to-plain.js';

/**
 * The functions that perform external work, by the `kind` that an actor passes to `Context.startWork`. The actor gets
 * the result, which must be plain data; undefined becomes null. If a function throws, the actor gets the error's
 * message, and `mayHaveHappened` is true unless the error has a field of that name that is false.
 *
 * `signal` aborts when the actor cancels or aborts the work, when the actor restarts, and when the node stops or halts.
 */
export interface WorkFunctions {
  // oxlint-disable-next-line typescript/no-explicit-any -- each function declares the type of its own input
  readonly [kind: string]: (input: any, options: { readonly signal: AbortSignal }) => unknown;
}

/** An executor that calls `functions`. `stopped` aborts all of them. */
export function functionExecutor(
  functions: WorkFunctions,
  done: (workId: number, result: WorkResult) => void,
  stopped: AbortSignal,
): WorkPort {
  const running = new Map<number, AbortController>();
  stopped.addEventListener('abort', () => running.forEach((controller) => controller.abort(stopped.reason)));
  const abort = (workId: number): void => running.get(workId)?.abort();
  return {
    start(workId, kind, input) {
      const controller = new AbortController();
      running.set(workId, controller);
      if (stopped.aborted) controller.abort(stopped.reason);
      void call(functions, kind, input, controller.signal).then((result) => {
        running.delete(workId);
        done(workId, result);
      });
    },
    cancel: abort,
    abort,
  };
}

async function call(functions: WorkFunctions, kind: string, input: Plain, signal: AbortSignal): Promise<WorkResult> {
  // The function may call the node, so it must not start during an actor's turn.
  await Promise.resolve();
  if (!Object.hasOwn(functions, kind)) {
    const error = `this node runs no ${kind} work; its kinds are: ${Object.keys(functions).join(', ')}`;
    return { ok: false, error, mayHaveHappened: false };
  }
  if (signal.aborted) return { ok: false, error: 'the work was aborted before it started', mayHaveHappened: false };
  try {
    const result = toPlain(await functions[kind]!(input, { signal }), 'result');
    if (result.ok) return result;
    throw new TypeError(`the work has ended, but its result cannot be kept: ${result.reason}`);
  } catch (error) {
    const mayHaveHappened = (error as { readonly mayHaveHappened?: unknown } | null)?.mayHaveHappened !== false;
    return { ok: false, error: messageOfThrown(error), mayHaveHappened };
  }
}
