import { inVirtualTime } from '../../runtime/node/real-time.js';
import { ANY_ROUTE, type RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';
import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import type { Backend, BackendOwner } from '../../tasks/backend/backend.js';
import { backendOf, withBackend } from '../../tasks/backend/choose-backend.js';
import { withHost } from '../../tasks/embedded/with-host.js';
import { unwrapReply } from '../../tasks/requests.js';
import type { Run } from '../../tasks/runs.js';
import { Scheduler } from '../../tasks/scheduler.js';
import type { SchedulerSettings } from '../../tasks/settings.js';
import type { Task } from '../../tasks/task.js';
import { MemoryHost } from '../clock/memory-host.js';
import { splitSettings } from '../clock/settings.js';
import type { DefineDurable, Effect } from './options.js';

/** One version of the application. */
export interface Deployment {
  /** The durable function under test. */
  readonly main: Task<unknown, unknown>;
  /** This version's functions and event listeners. */
  readonly owner: BackendOwner;
}

/** Enough slots that no run of a trial has to wait for one. */
const SLOTS = 1_024;

/** A trial has a single worker, so that worker accepts every route. */
class TrialHost extends MemoryHost {
  override startNode(...[config, options]: Parameters<MemoryHost['startNode']>): ReturnType<MemoryHost['startNode']> {
    return super.startNode({ ...config, labels: [ANY_ROUTE] }, options);
  }
}

/** The production node of one trial, in memory. Several versions of the application can take turns on it. */
export class TrialNode {
  readonly host: MemoryHost;
  /** The version whose functions get the attempts that start now. */
  current: BackendOwner | undefined;
  readonly #settings: SchedulerSettings;
  readonly #functions = new Map<string, TaskFunction>();
  readonly #schedulers: Scheduler[] = [];
  #backend: Backend | undefined;
  /** If set, the next submission gets this id. */
  #submissionId: string | undefined;

  /** @param around Wraps each function of the application. */
  constructor(
    now: number,
    private readonly around: (name: string) => TaskFunction,
  ) {
    const { seed, limits, scheduler } = splitSettings({ now, slots: SLOTS, log: () => undefined });
    this.host = new TrialHost(now, seed, limits, (runId) => Promise.resolve(`${runId} does not end`));
    this.#settings = scheduler;
  }

  /** Calls `define` with a scheduler of its own. The first call starts the node. */
  async deploy(define: DefineDurable<never, unknown>, effect: Effect): Promise<Deployment> {
    const { host } = this;
    let owner!: BackendOwner;
    const start = (given: BackendOwner): Promise<Backend> => this.#connect((owner = given));
    const scheduler = new Scheduler(withBackend(this.#settings, { time: host.time, start }));
    this.#schedulers.push(scheduler);
    await (this.#backend === undefined ? host.start(() => scheduler.start()) : scheduler.start());
    // Record the calls of `scheduler.durable`, to check that `define` returns the result of one.
    const durables = new Map<string | undefined, Deployment['main']>();
    const register = scheduler.durable.bind(scheduler) as (...args: unknown[]) => Deployment['main'];
    Reflect.set(scheduler, 'durable', (...args: unknown[]) => {
      const task = register(...args);
      durables.set(task.name, task);
      return task;
    });
    const main = durables.get(((await define(scheduler, effect)) as { readonly name: string } | undefined)?.name);
    if (main !== undefined) return { main, owner };
    throw new TypeError('the function that defines the tasks must return the result of scheduler.durable()');
  }

  /** Gives the run the same id in every trial. */
  submit({ main }: Deployment, input: unknown): Promise<Run<unknown>> {
    this.#submissionId = 'test';
    return main.submit(input);
  }

  readonly ask = async (request: SchedulerRequest): Promise<SchedulerAnswer> =>
    unwrapReply(await this.#backend!.ask(request));

  /** Waits for the end of a run, and does not move the clock. */
  ended(runId: string): Promise<RunRecord> {
    return inVirtualTime(this.host.time, () => this.#backend!.ended(runId)) as Promise<RunRecord>;
  }

  async close(): Promise<void> {
    const { host } = this;
    const closing = this.#schedulers.map((scheduler) => scheduler.close());
    await host
      .drive(Promise.all([...closing, inVirtualTime(host.time, async () => this.#backend?.close(0))]))
      .finally(() => host.scope.close());
  }

  /**
   * Returns the backend for one version's scheduler. All versions share one node, and its events go to the current
   * version.
   */
  async #connect(owner: BackendOwner): Promise<Backend> {
    this.current ??= owner;
    const shared = Object.defineProperty({ ...owner, functions: this.#functions }, 'events', {
      get: () => this.current!.events,
    });
    const backend = (this.#backend ??= await backendOf(withHost(this.#settings, this.host)).start(shared));
    return {
      coordinator: backend.coordinator,
      log: backend.log,
      ask: (request) => backend.ask(requestInTrial(request)),
      nextSubmissionId: () => {
        const id = this.#submissionId ?? backend.nextSubmissionId();
        this.#submissionId = undefined;
        return id;
      },
      ended: (runId) => backend.ended(runId),
      heldBack: (runId) => backend.heldBack(runId),
      readLogs: (query) => backend.readLogs(query),
      functionsAdded: () => {
        for (const name of owner.functions.keys()) this.#functions.set(name, this.around(name));
        backend.functionsAdded();
      },
      close: () => Promise.resolve(),
    };
  }
}

/** A trial follows one run, so the application's schedules are never due. */
function requestInTrial(request: SchedulerRequest): SchedulerRequest {
  if (request.type !== 'submit' || request.task.schedule.kind !== 'cron') return request;
  const { schedule } = request.task;
  const rules = { ...schedule.rules, isDisabled: true };
  return { ...request, task: { ...request.task, schedule: { ...schedule, rules } } };
}
