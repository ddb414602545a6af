import { performance } from 'node:perf_hooks';
import type { RunResult, RunSettings } from '../run.js';
import type { RunSpec, ScenarioReference } from '../scenario.js';
import { InvalidRun } from '../world/inputs/invalid-run.js';
import type { PreparedRun } from '../world/inputs/prepared-run.js';
import { prepareHere } from '../world/run-in-progress.js';
import { fromEventLoop } from '../process/microtasks.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import type { Arrival, WindowPlan, WindowReport } from '../world/report.js';
import { splitOptions } from '../world/run-hooks.js';
import { World, type FinalState } from '../world/world.js';
import { loadScenario } from '../loading/load-scenario.js';
import { remoteDatabase, type DatabaseLine } from './database-calls.js';
import { ThreadFailure, type SimulationThread } from './simulation-thread.js';
import type { Escape, StateCopy, ThreadResponse, ThreadRequest } from './thread-messages.js';
import { ThreadPool } from './thread-pool.js';

export interface ThreadsOptions extends RunSettings {
  /** The number of threads to spread the nodes over, or 'per-node' for one thread each. */
  readonly threads: number | 'per-node';
  /** Detect nondeterministic calls, such as `Date.now()`, in each thread. A handler that makes such a call fails. */
  readonly isGuarded?: boolean | undefined;
  /** A pool of reusable threads. Without it, the run starts and stops its own. */
  readonly pool?: ThreadPool | undefined;
  /**
   * A timeout in real milliseconds for detecting endless loops. It applies to each round of work that the threads are
   * given, not to the whole run. Default 60,000.
   */
  readonly hangMs?: number | undefined;
}

/** A thread failed during a run, because of an endless loop, running out of memory, or a crash. */
export class PlacementFailure extends Error {
  constructor(
    message: string,
    /** The `node:step` that the thread was running, or '' if it was not running any node. */
    readonly step: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
    this.name = 'PlacementFailure';
  }
}

const HANG_MS = 60_000;

/**
 * Runs a scenario once with its nodes in worker threads. The result equals that of `runInline`, except for `wallMs` and
 * `threadsOfNodes`.
 * Rejects with `PlacementFailure`, naming the node, if a thread crashes or hangs. Rejects with `InvalidRun`,
 * `InvalidPlan` or `ModuleNotUsable` if the run cannot start.
 */
export async function runInThreads(
  reference: ScenarioReference,
  spec: RunSpec,
  options: ThreadsOptions,
): Promise<RunResult> {
  const startMs = performance.now();
  const { settings, others } = splitOptions(options);
  const scenario = await loadScenario(reference);
  const prepared = await fromEventLoop(() =>
    prepareHere(scenario, { params: reference.params, ...spec }, { calendar: createCalendar() }),
  );
  const count = threadCount(options.threads, prepared.setup.nodes.length);
  const pool = options.pool ?? new ThreadPool();
  const threads = pool.acquire(count);
  try {
    const run = new ThreadedRun(prepared, threads, settings, others);
    return await run.execute(reference, startMs);
  } finally {
    await pool.release(threads);
    if (options.pool === undefined) await pool.close();
  }
}

function threadCount(threads: number | 'per-node', nodes: number): number {
  if (threads === 'per-node') return nodes;
  if (Number.isSafeInteger(threads) && threads >= 1) return Math.min(threads, nodes);
  throw new InvalidRun(`threads: expected a positive integer or 'per-node', got ${threads}`);
}

/**
 * What the main thread knows about one worker thread. `hosted` lists the worker's nodes. `nextWindow` is the next slice
 * of virtual time in which they have an event. `arrivals` holds messages from other threads, which are passed on with
 * the next request to the worker.
 */
interface GroupView {
  readonly thread: SimulationThread;
  readonly hosted: readonly number[];
  nextWindow: number;
  arrivals: Arrival[];
  firstArrivalUs: number;
}

class ThreadedRun {
  private readonly world: World;
  private readonly views: readonly GroupView[];
  /** The group that hosts each node, by node index. */
  private readonly viewOf: readonly GroupView[];
  private databaseLines: readonly DatabaseLine[] = [];

  constructor(
    private readonly prepared: PreparedRun,
    threads: readonly SimulationThread[],
    private readonly settings: RunSettings,
    private readonly options: Pick<ThreadsOptions, 'hangMs' | 'isGuarded'>,
  ) {
    this.world = new World(prepared, settings);
    const all = prepared.setup.nodes.map((_, index) => index);
    this.views = threads.map((thread, which) => ({
      thread,
      hosted: all.filter((index) => index % threads.length === which),
      nextWindow: 0,
      arrivals: [],
      firstArrivalUs: Infinity,
    }));
    this.viewOf = all.map((index) => this.views[index % threads.length]!);
  }

  async execute(reference: ScenarioReference, startMs: number): Promise<RunResult> {
    const watchdog = new Watchdog(this.views, this.options.hangMs ?? HANG_MS);
    try {
      const threadsOfNodes = await this.build(reference);
      watchdog.start();
      const { world } = this;
      for (let plan = world.next(this.nextWindow()); plan !== undefined; plan = world.next(this.nextWindow())) {
        world.finish(await this.runWindow(plan));
        watchdog.reset();
      }
      const { final, escapes } = await this.end();
      const result = world.result(final, performance.now() - startMs);
      if (this.options.isGuarded !== true) return { ...result, threadsOfNodes };
      const first = escapes[0] && { firstEscapedCall: escapes[0].call };
      return { ...result, threadsOfNodes, escapes: escapes.map(({ message }) => message), ...first };
    } catch (error) {
      throw error instanceof ThreadFailure ? this.explain(watchdog.verdict ?? error) : error;
    } finally {
      watchdog.stop();
      for (const { port } of this.databaseLines) port.close();
    }
  }

  private async build(reference: ScenarioReference): Promise<Record<string, number>> {
    const { settings, options, views } = this;
    const { scenario: _, ...prepared } = this.prepared;
    const order = { scenario: reference, prepared, settings, isGuarded: options.isGuarded === true };
    const built = await Promise.all(
      views.map(({ thread, hosted }) => ask(thread, { kind: 'build', order: { ...order, hosted } }, 'built')),
    );
    const threadsOfNodes: Record<string, number> = {};
    views.forEach((view, which) => {
      const { nextWindow, threadId } = built[which]!;
      view.nextWindow = nextWindow;
      for (const index of view.hosted) threadsOfNodes[prepared.setup.nodes[index]!.id] = threadId;
    });
    return threadsOfNodes;
  }

  private nextWindow(): number {
    return Math.min(...this.views.map((view) => this.nextWindowOf(view)));
  }

  private nextWindowOf({ nextWindow, firstArrivalUs }: GroupView): number {
    return Math.min(nextWindow, Math.floor(firstArrivalUs / this.prepared.timing.lookAheadUs));
  }

  /**
   * Runs one window of virtual time. A thread with no events in the window is skipped, and its incoming messages are
   * kept until the thread next runs.
   */
  private async runWindow(planned: WindowPlan): Promise<readonly WindowReport[]> {
    const { window, commands } = planned;
    const isConcerned = (view: GroupView): boolean => commands.length > 0 || this.nextWindowOf(view) <= window;
    const concerned = this.views.filter(isConcerned);
    // If only one thread has work to do, let it continue until another thread's next event is due. This saves a round
    // trip to the main thread for every time slice.
    const others = this.views.filter((view) => !isConcerned(view)).map((view) => this.nextWindowOf(view));
    const limitWindow = concerned.length === 1 ? Math.min(planned.limitWindow, ...others) : window + 1;
    const plan = { ...planned, limitWindow };
    const responses = await Promise.all(
      concerned.map((view) => {
        const { arrivals } = view;
        view.arrivals = [];
        view.firstArrivalUs = Infinity;
        return ask(view.thread, { kind: 'run', plan, arrivals }, 'ran');
      }),
    );
    const reports = responses.map(({ report }) => report);
    reports.forEach((report, which) => this.takeIn(concerned[which]!, report));
    return reports;
  }

  private takeIn(view: GroupView, report: WindowReport): void {
    view.nextWindow = report.nextWindow;
    for (const arrival of report.departures) {
      const receiver = this.viewOf[arrival.to]!;
      receiver.arrivals.push(arrival);
      receiver.firstArrivalUs = Math.min(receiver.firstArrivalUs, arrival.arrivalUs);
    }
  }

  private async end(): Promise<{ readonly final: FinalState; readonly escapes: readonly Escape[] }> {
    const responses = await Promise.all(this.views.map(({ thread }) => ask(thread, { kind: 'end' }, 'ended')));
    const waits = new Map(responses.flatMap((response) => response.waits));
    const deadLetters = new Map(responses.flatMap((response) => response.deadLetters));
    const byNode = responses.flatMap((response) => response.lanes).sort((a, b) => a.nodeIndex - b.nodeIndex);
    const states = new Map<string, StateCopy>();
    for (const copy of responses.flatMap((response) => response.states))
      states.set(`${copy.nodeIndex}/${copy.actorPath}`, copy);
    this.databaseLines = responses.flatMap(({ databases }) => databases ?? []);
    const final: FinalState = {
      database: (nodeIndex) => remoteDatabase(this.databaseLines, nodeIndex),
      lanes: byNode.map(({ lanes }) => lanes),
      waits: (nodeIndex) => waits.get(nodeIndex) ?? [],
      deadLetters: (nodeIndex) => deadLetters.get(nodeIndex) ?? [],
      usedNames: () => responses.map(({ usedNames }) => usedNames),
      state(nodeIndex, actorPath) {
        const copy = states.get(`${nodeIndex}/${actorPath}`);
        if (copy?.fault !== undefined) throw new TypeError(copy.fault);
        return copy?.state;
      },
    };
    return { final, escapes: responses.flatMap((response) => response.escapes) };
  }

  private explain(failure: ThreadFailure): PlacementFailure {
    const { seed, setup, scenario } = this.prepared;
    const node = setup.nodes[failure.nodeIndex]?.id;
    const step = node === undefined ? '' : `${node}:${failure.step}`;
    const where = node === undefined ? 'between nodes' : `while running node ${node} (step ${step})`;
    return new PlacementFailure(
      `scenario ${scenario.name}, seed ${seed}: a thread failed ${where}: ${failure.message}`,
      step,
      { cause: failure },
    );
  }
}

/**
 * Terminates the threads of a run that makes no progress. A handler that is stuck in an endless loop cannot be
 * interrupted from its own thread.
 */
class Watchdog {
  verdict: ThreadFailure | undefined;
  private lastMs = 0;
  private compileMs = 0;
  private interval: NodeJS.Timeout | undefined;

  constructor(
    private readonly views: readonly GroupView[],
    private readonly hangMs: number,
  ) {}

  /**
   * Starts the watchdog. Call this only when the simulation starts, because loading the scenario's modules can be slow.
   */
  start(): void {
    const { views, hangMs } = this;
    this.reset();
    this.interval = setInterval(
      () => {
        const compileMs = views.reduce((sum, { thread }) => sum + thread.compileMs, 0);
        if (compileMs !== this.compileMs) this.reset();
        this.compileMs = compileMs;
        if (performance.now() - this.lastMs <= hangMs || this.verdict !== undefined) return;
        const hanging = views.find(({ thread }) => !thread.isUsable) ?? views[0]!;
        const message = `it did not respond within ${hangMs} ms, probably because of an endless loop in a handler`;
        this.verdict = hanging.thread.failure(message);
        for (const { thread } of views) void thread.terminate();
      },
      Math.max(10, Math.min(1_000, hangMs / 4)),
    );
  }

  reset(): void {
    this.lastMs = performance.now();
  }

  stop(): void {
    clearInterval(this.interval);
  }
}

async function ask<K extends ThreadResponse['kind']>(
  thread: SimulationThread,
  request: ThreadRequest,
  kind: K,
): Promise<Extract<ThreadResponse, { kind: K }>> {
  const response = await thread.ask(request);
  if (response.kind !== kind) throw new Error(`a simulation thread replied with ${response.kind} instead of ${kind}`);
  return response as Extract<ThreadResponse, { kind: K }>;
}
