import { AsyncResource } from 'node:async_hooks';
import { clearTimeout, performance, setTimeout } from '../../runtime/node/real-time.js';
import type { Plain } from '../../runtime/schema/data.js';
import { PERMANENT_FAILURE } from '../../scheduler/model/index.js';
import { deniesEffect } from '../../service/executors/retry-advice.js';
import { CLOSING, WORK } from '../../service/executors/function/context-keys.js';
import type { FunctionContext } from '../../service/executors/function/function-executor.js';
import { sourceOf } from '../../service/executors/function/lazy-signal.js';
import type { HandlerContext } from '../handler.js';

/** The options of `batched`, which decide when a batch starts. */
export interface BatchOptions {
  /**
   * The maximum number of inputs in a batch, 1 to 1,024. Each input occupies a slot, so the scheduler's `concurrency`
   * must be at least this high for a batch to fill.
   */
  readonly maxSize: number;
  /** A batch that is not full starts this many milliseconds after its first input arrived. 0 to 3,600,000. */
  readonly maxWaitMs: number;
}

/** The second argument of a batch handler. */
export interface BatchContext<Checkpoint = Plain> {
  /** The context of each run, in the order of the inputs. It has the run's idempotency key, token and signal. */
  readonly runs: readonly HandlerContext<Checkpoint>[];
  /** Aborted once every attempt in the batch has been aborted. */
  readonly signal: AbortSignal;
}

/**
 * Handles several inputs in one call. It returns one element per input, in the same order. An element is a result, an
 * `Error` that fails only that run's attempt, or a promise of either. If the handler throws, every attempt fails.
 */
export type BatchHandler<Input, Element, Checkpoint = Plain> = (
  inputs: Input[],
  context: BatchContext<Checkpoint>,
) => readonly Element[] | Promise<readonly Element[]>;

interface Item<Input, Checkpoint> {
  readonly input: Input;
  readonly context: HandlerContext<Checkpoint>;
  /** The async context of the input's attempt. */
  readonly scope: AsyncResource;
  readonly resolve: (element: unknown) => void;
  readonly reject: (error: unknown) => void;
}

const RANGES = { maxSize: [1, 1_024], maxWaitMs: [0, 3_600_000] } as const;

/**
 * Creates a handler that collects the inputs that arrive in this process, and passes them to `handler` in batches. Each
 * input remains a run of its own, with its own result, retries and timeout. The timeout includes the wait for the
 * batch. When the scheduler closes, a waiting batch starts immediately.
 *
 * @throws TypeError if `handler` is not a function.
 * @throws RangeError if an option is missing or out of range.
 * @example
 * ```ts
 * const double = batched((numbers: number[]) => numbers.map((n) => 2 * n), { maxSize: 20, maxWaitMs: 100 });
 * scheduler.handle('double', double);
 * ```
 */
export function batched<Input, Element, Checkpoint = Plain>(
  handler: BatchHandler<Input, Element, Checkpoint>,
  options: BatchOptions,
): (input: Input, context: HandlerContext<Checkpoint>) => Promise<Exclude<Awaited<Element>, Error>> {
  if (typeof handler !== 'function') throw new TypeError('batched: the first argument must be the handler function');
  requireOptions(options);
  const { maxSize, maxWaitMs } = options;
  const waiting = new Set<Item<Input, Checkpoint>>();
  let timer: NodeJS.Timeout | undefined;
  /** When `timer` starts the waiting batch. */
  let startMs: number | undefined;
  /** The closing signals of the schedulers that use this handler. Each gets one listener. */
  const watched = new WeakSet<AbortSignal>();
  const start = (): void => {
    clearTimeout(timer);
    startMs = undefined;
    const items = [...waiting];
    waiting.clear();
    if (items.length > 0) void runBatch(handler, items);
  };
  /** Makes the waiting batch start in at most `waitMs`. An earlier timer stays. */
  const startWithin = (waitMs: number): void => {
    const [first] = waiting;
    const wantedMs = performance.now() + waitMs;
    if (first === undefined || (startMs !== undefined && startMs <= wantedMs)) return;
    startMs = wantedMs;
    clearTimeout(timer);
    timer = first.scope.runInAsyncScope(() => setTimeout(start, waitMs));
  };
  const collect = (item: Item<Input, Checkpoint>): void => {
    const { signal } = item.context;
    signal.throwIfAborted();
    signal.addEventListener('abort', () => {
      if (!waiting.delete(item)) return;
      // With an empty batch, this only clears the timer.
      if (waiting.size === 0) start();
      item.reject(signal.reason);
    });
    waiting.add(item);
    if (waiting.size === maxSize) return start();
    const attempt = sourceOf(item.context) as FunctionContext | undefined;
    const closing = attempt?.[CLOSING];
    if (closing !== undefined && !watched.has(closing)) {
      watched.add(closing);
      closing.addEventListener('abort', () => startWithin(0));
    }
    // The wait counts towards the attempt's time limit, so half of that is left for the handler.
    const { timeoutMs = Infinity, heartbeatMs = Infinity } = attempt?.[WORK] ?? {};
    const limitMs = Math.min(timeoutMs, heartbeatMs);
    const waitMs = Math.min(maxWaitMs, limitMs / 2);
    startWithin(closing?.aborted === true ? 0 : waitMs);
  };
  return async (input, context) => {
    const element = await new Promise((resolve, reject) =>
      collect({ input, context, scope: new AsyncResource('orrery'), resolve, reject }),
    );
    if (isError(element)) throw element;
    return element as Exclude<Awaited<Element>, Error>;
  };
}

function requireOptions(options: BatchOptions | undefined): void {
  for (const [name, [min, max]] of Object.entries(RANGES)) {
    const value = options?.[name as keyof BatchOptions];
    if (value === undefined || !Number.isInteger(value) || value < min || value > max)
      throw new RangeError(`batched: ${name} is ${String(value)}; give a whole number from ${min} to ${max}`);
  }
}

/** Also recognises an error from another realm, such as one that Node's own modules throw under jest. */
function isError(value: unknown): value is Error {
  return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';
}

async function runBatch<Input, Checkpoint>(
  handler: BatchHandler<Input, unknown, Checkpoint>,
  items: readonly Item<Input, Checkpoint>[],
): Promise<void> {
  const runs = items.map(({ context }) => context);
  const all = new AbortController();
  let left = runs.length;
  for (const { signal } of runs) {
    signal.addEventListener('abort', () => {
      if (--left === 0) all.abort(signal.reason);
    });
  }
  try {
    const inputs = items.map(({ input }) => input);
    const elements: unknown = await handler(inputs, { runs, signal: all.signal });
    if (!Array.isArray(elements) || elements.length !== items.length) {
      const found = Array.isArray(elements) ? `an array of length ${elements.length}` : 'no array';
      throw new TypeError(
        `the batch handler returned ${found} for a batch of ${items.length}; return one result or Error for each input`,
      );
    }
    items.forEach(({ resolve }, index) => resolve(elements[index]));
  } catch (error) {
    const shared = items.length > 1 && deniesEffect(error) ? inDoubt(error as Error) : error;
    for (const { reject } of items) reject(shared);
  }
}

/** The handler may have done other inputs before it threw `PermanentFailure`. The code still prevents a retry. */
function inDoubt(cause: Error): Error {
  return Object.assign(new Error(cause.message, { cause }), { code: PERMANENT_FAILURE });
}
