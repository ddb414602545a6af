import { EventEmitter } from 'node:events';
import type { RunningNode } from '../../runtime/node/index.js';
import { virtualTime } from '../../runtime/node/real-time.js';
import { KEYS_END_RUNS } from '../../service/config/history-limits.js';
import { retryOnce } from '../../service/client/retries.js';
import { SchedulerClient, useRetries } from '../../service/client/scheduler-client.js';
import type { DiskImage, SimulatedDisk } from '../../sim/disk/index.js';
import type { NodeConfig } from '../../service/config/config.js';
import { durableFunctions, type TaskFunction } from '../../service/executors/function/function-executor.js';
import { ClassifiedFailure } from '../../service/executors/function/function-result.js';
import type { Log } from '../../service/log/log.js';
import {
  startHostedNode,
  type ConfiguredNode,
  type ConfiguredNodeOptions,
} from '../../service/node/configured-node.js';
import { executeDurable } from '../../tasks/durable/execute.js';
import { useEngine } from '../../tasks/durable/register.js';
import type { NodeClient, SchedulerHost } from '../../tasks/embedded/host.js';
import { submissionIds } from '../../tasks/requests.js';
import { HandlerScope } from './handler-scope.js';
import { memoryDisk, startMemoryNode } from './memory-node.js';
import { RunningHandlers, type WaitLimits } from './running-handlers.js';
import { TimeDriver } from './time-driver.js';
import { VirtualClock } from './virtual-clock.js';

/** The data that a closed test scheduler leaves to the next one. */
export interface StoredData {
  readonly image: DiskImage;
  /** How many schedulers have used the data. */
  readonly generation: number;
}

/** `result()` advances the clock at most this far. The longest delay of a run is 366 days. */
const RESULT_MAX_MS = 400 * 86_400_000;
/**
 * A step moves the clock to its next timer. Without this limit, frequent schedules or intervals would keep `result()`
 * busy for hours before it reached `RESULT_MAX_MS`.
 */
const RESULT_MAX_STEPS = 20_000;
/** The test may time out before `RESULT_MAX_STEPS`, so a warning explains the wait after this many steps. */
const RESULT_WARNING_STEPS = 1_000;

/** A new node elects itself and upgrades its store within this time. */
const FIRST_START_MS = 1_000;

/** Runs a scheduler's node in memory, on a virtual clock. */
export class MemoryHost implements SchedulerHost {
  readonly time: VirtualClock;
  readonly handlers: RunningHandlers;
  readonly driver: TimeDriver;
  readonly scope: HandlerScope;
  readonly #disk: SimulatedDisk;
  readonly #generation: number;
  /** Emits the reason of each pause of a durable run, under the id of the run. */
  readonly #pauses = new EventEmitter().setMaxListeners(0);
  #log: Log = () => undefined;
  #hasWarnedOfWait = false;

  constructor(
    nowMs: number,
    private readonly seed: number,
    limits: WaitLimits,
    /** Says why a run has not ended, and what to do. */
    private readonly explainWait: (runId: string, sinceMs: number) => Promise<string>,
    { image, generation }: StoredData = { image: new Map(), generation: 0 },
  ) {
    this.time = new VirtualClock(nowMs);
    this.handlers = new RunningHandlers(limits, (handler) => this.#warnOfSlowIo(handler, limits.ioWaitMs));
    this.scope = new HandlerScope(this.time, this.handlers);
    this.driver = new TimeDriver(this.scope);
    this.#disk = memoryDisk(image);
    this.#generation = generation;
  }

  get data(): StoredData {
    return { image: this.#disk.snapshotBytes(), generation: this.#generation + 1 };
  }

  /** Moves the clock until `promise` has settled. */
  async drive<Result>(promise: Promise<Result>): Promise<Result> {
    await this.driver.advanceUntil(promise, Infinity);
    return promise;
  }

  /**
   * Starts a scheduler. A new node starts `FIRST_START_MS` early, so that it is ready at the test's `now`. That is
   * safe, because it has no runs yet.
   */
  async start(start: () => Promise<void>): Promise<void> {
    const { time, driver, scope } = this;
    scope.open();
    if (this.#generation > 0) return this.drive(start());
    const nowMs = time.wallMs();
    time.setWallMs(nowMs - FIRST_START_MS);
    try {
      await this.drive(start());
    } finally {
      await driver.advance(Math.max(0, nowMs - time.wallMs()));
    }
  }

  async startNode(config: NodeConfig, options: ConfiguredNodeOptions): Promise<ConfiguredNode> {
    this.#log = options.log;
    useEngine(executeDurable);
    useRetries(retryOnce);
    const functions = new Map<string, TaskFunction>();
    const track = (): void => {
      for (const [name, work] of options.functions ?? []) {
        const tracked = this.#noticingPauses(this.handlers.tracking(work));
        if (durableFunctions.has(work)) durableFunctions.add(tracked);
        functions.set(name, tracked);
      }
    };
    track();
    // Tests keep runs for a year. Delete a run when its dedupe key expires, or the key would last longer than in
    // production.
    const history = { ...config.history, [KEYS_END_RUNS]: true };
    const node = await startHostedNode({ ...config, history }, { ...options, functions }, (runtime) =>
      startMemoryNode(runtime, this.#disk, `${this.seed}/${this.#generation}`),
    );
    const functionsAdded = (): void => {
      track();
      node.functionsAdded();
    };
    return { ...node, functionsAdded };
  }

  /**
   * Creates a client that moves the clock while a request is pending. Most requests take no virtual time, but one that
   * waits for a timer would otherwise hang.
   */
  connect(node: RunningNode): NodeClient {
    const client = new SchedulerClient(node);
    const send = client.ask.bind(client);
    const ask: SchedulerClient['ask'] = (request) => {
      const reply = send(request);
      // A request for instances with `unlike` is a long poll. Moving the clock for it would only make it time out.
      const isWatch = request.type === 'instances' && request.unlike !== undefined;
      if (!isWatch) void this.driver.advanceUntil(reply, Infinity);
      return reply;
    };
    return Object.assign(client, { ask, nextSubmissionId: submissionIds(`test${this.seed}-${this.#generation}-`) });
  }

  /**
   * Waits for a run's result. Called from a test, it advances the clock until the run has ended. Called from a handler
   * or a listener, it only waits, and lets the test advance the clock.
   */
  async awaitResult<Result>(runId: string, result: Promise<Result>): Promise<Result> {
    if (virtualTime() === this.time) {
      let isPending = true;
      this.handlers.current()?.waitStarted({ isPending: () => isPending });
      return result.finally(() => (isPending = false));
    }
    // The code cannot change while this scheduler is open, so a paused run would never end.
    let stop!: (reason: string) => void;
    const paused = new Promise<never>((_resolve, reject) => {
      stop = (reason) => reject(new Error(`${runId} is paused: ${reason}`));
    });
    this.#pauses.on(runId, stop);
    return this.#advanceUntilEnd(runId, Promise.race([result, paused])).finally(() => this.#pauses.off(runId, stop));
  }

  /** Moves the clock until `result` settles. Warns once after `RESULT_WARNING_STEPS`, and throws at the limits. */
  async #advanceUntilEnd<Result>(runId: string, result: Promise<Result>): Promise<Result> {
    const sinceMs = this.time.wallMs();
    const leftMs = (): number => sinceMs + RESULT_MAX_MS - this.time.wallMs();
    if (await this.driver.advanceUntil(result, leftMs(), RESULT_WARNING_STEPS)) return result;
    if (leftMs() > 0 && !this.#hasWarnedOfWait) {
      this.#hasWarnedOfWait = true;
      this.#log('warn', 'result-still-waiting', { reason: await this.explainWait(runId, sinceMs) });
    }
    if (await this.driver.advanceUntil(result, leftMs(), RESULT_MAX_STEPS - RESULT_WARNING_STEPS)) return result;
    throw new Error(await this.explainWait(runId, sinceMs));
  }

  /** Wraps a function, so that `#pauses` emits when its durable run pauses. */
  #noticingPauses(work: TaskFunction): TaskFunction {
    return async (input, context) => {
      try {
        return await work(input, context);
      } catch (thrown) {
        const failure = ClassifiedFailure.resultIn(thrown);
        if (failure?.durable?.kind === 'paused') this.#pauses.emit(context.executionId, failure.error);
        throw thrown;
      }
    };
  }

  #warnOfSlowIo(handler: string, ioWaitMs: number): void {
    this.#log('warn', 'clock-stopped-waiting', {
      handler,
      reason: `the handler has not returned ${ioWaitMs} ms after it started real I/O, so the virtual clock moves on`,
      remedy: 'raise ioWaitMs if the I/O needs more time',
    });
  }
}
