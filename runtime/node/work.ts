import type { WorkPort, WorkResult } from '../ports.js';
import { copyPlain, findNotPlain, messageOfThrown, toPlain, type Plain } from '../schema/data.js';
import type { NodeEvent, StartOptions, WorkFunctions, WorkHost } from './node-options.js';
import { setImmediate } from './real-time.js';

interface WorkingNode extends WorkHost {
  readonly signal: AbortSignal;
  /** Calls back once all earlier observations are in the journal. */
  afterJournal(callback: () => void): void;
  event(event: NodeEvent): void;
}

/**
 * Wraps the executor of `startWork` operations. If the executor throws, only that operation fails, and the node keeps
 * running.
 */
export function workPort(options: StartOptions, node: WorkingNode): WorkPort {
  const done = (workId: number, result: WorkResult): void => {
    const checked = checkedResult(result);
    node.done(workId, options.isolation === 'share' ? checked : copyPlain(checked));
  };
  const work =
    typeof options.work === 'object' && options.work !== null
      ? functionExecutor(options.work, done, node.signal)
      : (options.work?.({ done, lamport: () => node.lamport() }) ?? noWork(done));
  const cancelled = new Set<number>();
  const start: WorkPort['start'] = (workId, kind, input) => {
    try {
      work.start(workId, kind, input);
    } catch (error) {
      const reason = `the work could not be started: ${String(error)}`;
      setImmediate(done, workId, { ok: false, error: reason, mayHaveHappened: true });
    }
  };
  const end = (how: 'cancel' | 'abort', workId: number): void => {
    try {
      work[how]?.(workId);
    } catch (error) {
      node.event({ type: 'work-not-cancelled', workId, error });
    }
  };
  return {
    start: (workId, kind, input) =>
      node.afterJournal(() => {
        if (!cancelled.delete(workId)) start(workId, kind, input);
      }),
    cancel: (workId) => {
      cancelled.add(workId);
      node.afterJournal(() => {
        if (cancelled.delete(workId)) end('cancel', workId);
      });
    },
    abort: (workId) => node.afterJournal(() => end('abort', workId)),
  };
}

/** The executor is external code, so its result is validated before an actor treats it as plain data. */
export function checkedResult(result: WorkResult): WorkResult {
  const fault = findNotPlain(result, 'result') ?? (isWorkResult(result) ? undefined : 'it is not a valid WorkResult');
  if (fault === undefined) return result;
  return { ok: false, error: `the work has ended, but its result cannot be kept: ${fault}`, mayHaveHappened: true };
}

function isWorkResult(result: Partial<Record<'ok' | 'value' | 'error' | 'mayHaveHappened', Plain>> | null): boolean {
  if (result?.ok === true) return result.value !== undefined;
  return result?.ok === false && typeof result.error === 'string' && typeof result.mayHaveHappened === 'boolean';
}

/** The executor of a node that has none. It fails every operation. */
export function noWork(done: (workId: number, result: WorkResult) => void): WorkPort {
  return {
    start: (workId, kind) =>
      void setImmediate(() =>
        done(workId, { ok: false, error: `this node runs no ${kind} work`, mayHaveHappened: false }),
      ),
    cancel: () => undefined,
  };
}

/** An executor that calls `functions`. `stopped` aborts all of them. */
function functionExecutor(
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
