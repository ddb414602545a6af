import { pathToFileURL } from 'node:url';
import { HEAP_MEGABYTES } from '../../service/config/defaults.js';
import { HANDLER } from '../../service/executors/function/context-keys.js';
import type { FunctionContext } from '../../service/executors/function/function-executor.js';
import { sourceOf } from '../../service/executors/function/lazy-signal.js';
import { ThreadPool, type CallContext } from '../../service/executors/threads/thread-pool.js';

export interface ThreadOptions {
  /** A thread whose heap exceeds this is terminated, and its attempt fails. 16 to 65,536. Default 512. */
  readonly heapMegabytes?: number;
}

/**
 * Creates a handler, step or compensation that runs in a pool of worker threads, for CPU-heavy work. It calls the
 * export `name` of `module`, a URL or a path, with the usual arguments.
 *
 * The thread is terminated one second after its signal is aborted, even in a busy loop. Idle threads exit after 30 s
 * and do not keep the process alive. If the module cannot be loaded, every attempt fails. Throws RangeError if
 * `heapMegabytes` is out of range.
 *
 * @example
 * scheduler.handle('resize', inThread<typeof resize>(new URL('./images.js', import.meta.url), 'resize'));
 */
export function inThread<Work extends (...args: never[]) => unknown = (...args: unknown[]) => unknown>(
  module: URL | string,
  name: string,
  { heapMegabytes = HEAP_MEGABYTES.usual }: ThreadOptions = {},
): (...args: Parameters<Work>) => Promise<Awaited<ReturnType<Work>>> {
  if (typeof name !== 'string')
    throw new TypeError(
      `inThread needs the name of an exported function, as in inThread(module, 'default'); got ${typeof name}`,
    );
  const { min, max } = HEAP_MEGABYTES;
  if (!(heapMegabytes >= min && heapMegabytes <= max)) {
    throw new RangeError(`heapMegabytes: ${heapMegabytes} is out of range; it must be from ${min} to ${max}`);
  }
  const url = typeof module === 'string' && !module.startsWith('file:') ? pathToFileURL(module) : module;
  const pool = new ThreadPool(String(url), heapMegabytes);
  const handler = (...args: unknown[]): Promise<Awaited<ReturnType<Work>>> => {
    const context = args.pop() as Partial<CallContext> | undefined;
    if (context?.signal === undefined)
      throw new TypeError(`${name} runs in a thread; pass the attempt's context as its last argument`);
    // `attempt` lets the pool report that the work never started, and so had no effect. Pass it only if this is the
    // task's own handler, because a function that wraps it may already have had an effect.
    const source = sourceOf(context) as FunctionContext | undefined;
    const attempt = source?.[HANDLER] === handler ? source : undefined;
    return pool.call(name, args, context as CallContext, attempt) as Promise<Awaited<ReturnType<Work>>>;
  };
  return handler;
}
