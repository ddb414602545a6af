import { parentPort, workerData } from 'node:worker_threads';
import type { AttemptResult, StoredValue } from '../../../scheduler/model/index.js';
import { ownerOfRunningCode, runUserCode, thrownDetail, thrownText, type CodeOwner } from '../../process/user-code.js';
import { resultOfReturnValue, resultOfCrash, resultOfError } from '../function/function-result.js';
import { encodeProgress } from '../progress.js';
import type { Call, FromThread, ThreadValue, ToThread } from './thread-pool.js';
import { AttemptLogger } from '../run-logger.js';
import { ThreadLog } from './thread-log.js';
import { decodeValue } from '../../values/decode.js';

/* The entry point of each pool thread. The request `list` loads its module. It then runs one call at a time. */

type Functions = ReadonlyMap<string, (...args: unknown[]) => unknown>;

/**
 * A thread posts at most 8 heartbeats per 25 ms, so that a tight loop cannot flood the main thread. The limit is
 * checked against the clock, because timers do not fire during such a loop.
 */
const WINDOW_MS = 25;
const BEATS_PER_WINDOW = 8;

const moduleUrl = workerData as string;
let loaded: Functions | undefined;
let current: RunningCall | undefined;

function post(message: FromThread): void {
  parentPort?.postMessage(message);
}

class RunningCall implements CodeOwner {
  readonly #abort = new AbortController();
  readonly #log = new ThreadLog(post);
  #windowEndMs = 0;
  #beatsLeft = 0;
  #unsent: StoredValue | undefined;
  #sendTimer: NodeJS.Timeout | undefined;

  constructor(readonly name: string) {}

  async run({ args, context }: Call): Promise<void> {
    const { signal } = this.#abort;
    const progress = (value: unknown): void => this.#beat(encodeProgress(value));
    const heartbeat = (): void => this.#beat(undefined);
    try {
      const found = loaded?.get(this.name);
      if (found === undefined) throw new Error(`${moduleUrl} exports no function "${this.name}"`);
      const fields = Object.fromEntries(Object.entries(context).map(([key, value]) => [key, fromThreadValue(value)]));
      const returned = await runUserCode(this, () =>
        found(...args.map(fromThreadValue), {
          ...fields,
          signal,
          progress,
          heartbeat,
          log: new AttemptLogger(this.#log),
        }),
      );
      this.#end(resultOfReturnValue(returned), false);
    } catch (error) {
      this.#end(resultOfError(error), false);
    }
  }

  abort(reason: string): void {
    runUserCode(this, () => this.#abort.abort(new Error(reason)));
  }

  failed(reason: string): boolean {
    if (current !== this) return false;
    this.#end(resultOfCrash(`uncaught error: ${reason}`), true);
    return true;
  }

  #beat(progress: StoredValue | undefined): void {
    if (current !== this) return;
    if (progress !== undefined) this.#unsent = progress;
    const nowMs = performance.now();
    if (nowMs >= this.#windowEndMs) {
      this.#windowEndMs = nowMs + WINDOW_MS;
      this.#beatsLeft = BEATS_PER_WINDOW;
    }
    if (this.#beatsLeft-- > 0) this.#send();
    else this.#sendTimer ??= setTimeout(() => this.#send(), WINDOW_MS);
  }

  #send(): void {
    post({ type: 'beat', progress: this.#unsent });
    clearTimeout(this.#sendTimer);
    this.#sendTimer = undefined;
    this.#unsent = undefined;
  }

  #end(result: AttemptResult, isTainted: boolean): void {
    if (current !== this) return;
    current = undefined;
    if (this.#sendTimer !== undefined) this.#send();
    this.#log.close();
    post({ type: 'ended', result, isTainted });
  }
}

function fromThreadValue(value: ThreadValue): unknown {
  return 'cloned' in value ? value.cloned : decodeValue(value.value, value.types);
}

async function loadModule(): Promise<Functions> {
  loaded ??= new Map(
    Object.entries((await import(moduleUrl)) as object).filter(([, value]) => typeof value === 'function'),
  );
  return loaded;
}

async function listFunctions(): Promise<void> {
  const result = await loadModule().then((functions) => resultOfReturnValue([...functions.keys()]), resultOfError);
  post({ type: 'ended', result, isTainted: !result.ok });
}

// An uncaught error from an earlier call must not fail the current call.
process.on('uncaughtException', (thrown) => {
  if (loaded === undefined)
    return post({ type: 'ended', result: resultOfCrash(`uncaught error: ${thrownText(thrown)}`), isTainted: true });
  const owner = ownerOfRunningCode() ?? current;
  if (owner?.failed(thrownText(thrown)) === true) return;
  process.emitWarning(
    `uncaught error from ${owner?.name ?? moduleUrl}, which is no longer running: ${thrownDetail(thrown)}`,
  );
});

parentPort?.on('message', (message: ToThread) => {
  if (message.type === 'abort') return current?.abort(message.reason);
  if (message.type === 'list') return void listFunctions();
  current = new RunningCall(message.name);
  void current.run(message);
});
