import { Worker } from 'node:worker_threads';
import { ThreadHeapLimit } from '../../../runtime/node/heap/heap-limits.js';
import { PLAIN_DEPTH_MAX } from '../../../runtime/schema/data.js';
import { clearTimeout, setTimeout } from '../../../runtime/node/real-time.js';
import type { AttemptResult, StoredValue } from '../../../scheduler/model/index.js';
import { packageFile } from '../../packaging/package-files.js';
import { leaveUserCode, thrownText } from '../../process/user-code.js';
import type { RunningWork } from '../executor.js';
import { sourceOf } from '../function/lazy-signal.js';
import { FUNCTION_GRACE_MS, type FunctionContext } from '../function/function-executor.js';
import { ClassifiedFailure, resultOfCrash } from '../function/function-result.js';
import type { ProgressContext } from '../progress.js';
import type { LogLevel } from '../../run-logs/lines.js';
import type { RunLogger } from '../run-logger.js';
import { adviceOfError } from '../retry-advice.js';
import { decodeValue } from '../../values/decode.js';
import { encodeValue } from '../../values/encode.js';

/** The part of the attempt's context that is passed to a worker thread. */
export type CallContext = ProgressContext & { readonly signal: AbortSignal; readonly log?: RunLogger };

const IDLE_MS = 30_000;
const PROGRAM = 'dist/service/executors/threads/worker.js';

/**
 * A pool of worker threads for the functions of one module. Each call gets its own thread, so terminating one call does
 * not affect the others. The pool has no queue: the node's slots limit concurrency, and waiting runs stay in the store,
 * where any node can take them.
 */
export class ThreadPool {
  /** The idle threads. The most recently used thread is reused first, so that surplus threads time out. */
  readonly #idle: Thread[] = [];
  readonly #program = packageFile(PROGRAM, 'running a handler in a thread');

  constructor(
    private readonly moduleUrl: string,
    private readonly heapMegabytes: number,
  ) {}

  /** Returns the names of the exported functions. Rejects if the module cannot be loaded. */
  async names(): Promise<readonly string[]> {
    return (await this.#request(this.#takeIdle() ?? this.#create(), { type: 'list' })) as readonly string[];
  }

  /**
   * Calls the export `name` with `args`, followed by a copy of `context`. Pass `attempt` if this call is all that the
   * attempt does. The attempt then counts as unstarted until a thread has loaded the module.
   */
  async call(
    name: string,
    args: readonly unknown[],
    context: CallContext,
    attempt?: FunctionContext,
  ): Promise<unknown> {
    const work = ((attempt && sourceOf(attempt)) ?? {}) as Pick<RunningWork, 'isUnstarted'>;
    work.isUnstarted = true;
    context.signal.throwIfAborted();
    const data = Object.entries(context).filter(
      ([key, value]) => key !== 'signal' && key !== 'log' && typeof value !== 'function',
    );
    const call: Call = {
      type: 'call',
      name,
      args: args.map(toThreadValue),
      context: Object.fromEntries(data.map(([key, value]) => [key, toThreadValue(value)])),
    };
    const idle = this.#takeIdle();
    // The caller may change the arguments while a new thread is loading.
    const request = idle === undefined ? structuredClone(call) : call;
    const thread = idle ?? (await this.#load(context));
    context.signal.throwIfAborted();
    work.isUnstarted = false;
    return this.#request(thread, request, context);
  }

  /** Terminates the idle threads. Busy threads are terminated when their attempts are aborted. */
  close(): void {
    for (const thread of this.#idle.splice(0)) thread.end();
  }

  #takeIdle(): Thread | undefined {
    let thread = this.#idle.pop();
    while (thread?.isUsable === false) thread = this.#idle.pop();
    return thread;
  }

  #create(): Thread {
    // The thread outlives this attempt, so it must not inherit the attempt's async context.
    return leaveUserCode(() => new Thread(this.#program, this.moduleUrl, this.heapMegabytes));
  }

  async #load(context: CallContext): Promise<Thread> {
    const thread = this.#create();
    const result = await thread.send({ type: 'list' }, context);
    if (!result.ok) throw new ClassifiedFailure(result);
    // The thread can exit right after it has responded, and would then never respond to the call.
    if (!thread.isUsable && !context.signal.aborted) throw new ClassifiedFailure(resultOfCrash('exited while loading'));
    return thread;
  }

  async #request(thread: Thread, request: ToThread, context?: CallContext): Promise<unknown> {
    const result = await thread.send(request, context);
    if (thread.isUsable) this.#idle.push(thread);
    if (result.ok) return decodeValue(result.value, result.types);
    throw new ClassifiedFailure(result);
  }
}

/** An argument can hold a whole batch of inputs. */
const ARGUMENT_BYTES_MAX = 256 * 1024 * 1024;

/** Prepares a value for `postMessage`. It is encoded only if it has types such as Buffer, and otherwise cloned. */
function toThreadValue(value: unknown): ThreadValue {
  try {
    const stored = encodeValue(value, 'argument', PLAIN_DEPTH_MAX, { bytesMax: ARGUMENT_BYTES_MAX });
    return stored.types === undefined ? { cloned: value } : stored;
  } catch {
    return { cloned: value };
  }
}

class Thread {
  isUsable = true;
  readonly #worker: Worker;
  /** Terminates the thread after the idle timeout, or after the grace period of an aborted call. */
  #endTimer: NodeJS.Timeout | undefined;
  #call: { readonly context: CallContext | undefined; resolve(result: AttemptResult): void } | undefined;

  constructor(program: URL, moduleUrl: string, heapMegabytes: number) {
    const { resourceLimits, release } = new ThreadHeapLimit(heapMegabytes);
    this.#worker = new Worker(program, { workerData: moduleUrl, resourceLimits })
      .once('online', release)
      .once('exit', release)
      .on('message', (message: FromThread | null) => this.#take(message))
      .on('error', (error) => this.#died({ ...resultOfCrash(thrownText(error)), ...adviceOfError(error) }))
      .on('exit', (code) => this.#died(resultOfCrash(`exit code ${code}`)))
      .on('messageerror', () => this.end());
    this.#becomeIdle();
  }

  async send(request: ToThread, context: CallContext | undefined): Promise<AttemptResult> {
    this.#worker.postMessage(request);
    clearTimeout(this.#endTimer);
    this.#worker.ref();
    const abort = (): void => this.#abort(thrownText(context?.signal.reason));
    context?.signal.addEventListener('abort', abort);
    const result = await new Promise<AttemptResult>((resolve) => (this.#call = { context, resolve }));
    context?.signal.removeEventListener('abort', abort);
    this.#call = undefined;
    if (this.isUsable) this.#becomeIdle();
    else this.end();
    return result;
  }

  end(): void {
    this.isUsable = false;
    clearTimeout(this.#endTimer);
    void this.#worker.terminate();
  }

  #becomeIdle(): void {
    this.#worker.unref();
    this.#endTimer = setTimeout(() => this.end(), IDLE_MS).unref();
  }

  #abort(reason: string): void {
    this.isUsable = false;
    this.#worker.postMessage({ type: 'abort', reason } satisfies ToThread);
    this.#endTimer = setTimeout(() => this.end(), FUNCTION_GRACE_MS);
  }

  /** Handles a thread's message. Unknown messages are ignored, because user code can post to the same port. */
  #take(message: FromThread | null): void {
    if (message?.type === 'ended') {
      if (message.isTainted) this.isUsable = false;
      this.#call?.resolve(message.result);
    } else if (message?.type === 'beat') {
      if (message.progress === undefined) this.#call?.context?.heartbeat();
      else this.#forwardProgress(message.progress);
    } else if (message?.type === 'log') {
      this.#call?.context?.log?.[message.level]?.(message.text);
    }
  }

  /** Forwards progress. A value that the node rejects ends the call. */
  #forwardProgress({ value, types }: StoredValue): void {
    try {
      this.#call?.context?.progress(decodeValue(value, types));
    } catch (error) {
      this.#died(resultOfCrash(thrownText(error)));
    }
  }

  #died(result: AttemptResult): void {
    this.isUsable = false;
    this.#call?.resolve(result);
  }
}

/** Structured cloning alone would turn a Buffer into a Uint8Array and lose a URL, so such values are encoded. */
export type ThreadValue = StoredValue | { readonly cloned: unknown };

/** Asks a thread to call one of the module's exports with `args` and a context. `context` holds only data fields. */
export type Call = {
  readonly type: 'call';
  readonly name: string;
  readonly args: readonly ThreadValue[];
  readonly context: Readonly<Record<string, ThreadValue>>;
};

/** The response to `list` contains the names of the exported functions. */
export type ToThread = Call | { readonly type: 'list' } | { readonly type: 'abort'; readonly reason: string };

export type FromThread =
  | { readonly type: 'beat'; readonly progress: StoredValue | undefined }
  | { readonly type: 'log'; readonly level: LogLevel; readonly text: string }
  /** `isTainted` means that the thread cannot be reused: code may still be running, or its module failed to load. */
  | { readonly type: 'ended'; readonly result: AttemptResult; readonly isTainted: boolean };
