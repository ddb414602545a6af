import { EventEmitter } from 'node:events';
import { statSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import type { ObservedRecord } from '../../runtime/observation.js';
import type { AttemptOutcome } from '../../scheduler/index.js';
import { quotaType, type Quota } from '../../scheduler/namespaces/quota.js';
import { readConfig, singleNodeConfig, type NodeConfig } from '../node/config.js';
import { startConfiguredNode, type ConfiguredNode } from '../node/configured-node.js';
import { lineLog, type Log } from '../node/log.js';
import { prefetchOf } from '../node/prefetch-config.js';
import { findVainQueues, routingSchema } from '../node/routing-config.js';
import { scalingOf, type ScalingSettings } from '../scaling/scaling-config.js';
import { attemptEndIn } from '../scheduler/attempt-end.js';
import type { ControlQuestion, ControlResult } from '../scheduler/control/control-protocol.js';
import { drainRunner } from '../scheduler/draining.js';
import type { TaskFunction } from '../scheduler/executors/function-executor.js';
import { SchedulerClient } from '../scheduler/scheduler-client.js';
import { withoutUndefined } from '../scheduler/without-undefined.js';
import { answerOf, pagesOf } from './asking.js';
import { SchedulerUnavailable, TaskRejected } from './failures.js';
import { requireHandler, taskFunctionOf, type Handler } from './handler.js';
import { listRuns, type ListedRun, type RunFilter } from './listed-runs.js';
import { Runs, type Run } from './runs.js';
import { Schedules } from './schedules.js';
import { Services } from './services.js';
import { taken } from './submitting.js';
import { checkedOptions, type TaskOptions } from './task-options.js';
import { Task } from './task.js';
import type { WorkflowOptions } from './workflow-types.js';
import { Workflow } from './workflow.js';

/** Where a scheduler keeps what it knows, and with whom. */
export type SchedulerSettings = {
  /** Attempts that run at once in this process. Default 32; with `config` what that says. */
  readonly slots?: number;
  /**
   * The most attempts, up to 1,024, that wait in this process for a slot while its tasks are brief. Where the process
   * dies they are lost, and count against `maxAttempts`. Default 0; with `config` what that says.
   */
  readonly prefetch?: number;
  /** What the routes of tasks may ask for: up to 64, each `name` or `name=value`. Default none; with `config` what that says. */
  readonly labels?: readonly string[];
  /** This process takes work of these queues alone, up to 64. Default `['default']`; with `config` what that says. */
  readonly queues?: readonly string[];
  /** Makes `slots` a maximum, below which this process follows its load. */
  readonly scaling?: ScalingSettings;
  /** Takes what is worth knowing. Default: warnings and errors as lines on standard error. */
  readonly log?: Log;
} & (
  | {
      /** Everything is in this folder, which one process uses at a time. It is made where it is missing. */
      readonly folder: string;
    }
  | {
      /** The configuration of a node, as `orrery node` takes it: this process is a member of that cluster. */
      readonly config: string;
    }
);

/** An attempt that this process has made, or has found `lost` with the process that made it. */
export interface AttemptEnd {
  /** As `Run.id`; of a step of a workflow that of its run, `+` and that of the step. */
  readonly runId: string;
  readonly attempt: number;
  readonly outcome: AttemptOutcome;
}

/** The quota of a namespace, and how many of its runs have not ended. */
export interface QuotaStanding {
  readonly namespace: string;
  readonly quota: Quota;
  readonly openNow: number;
}

export interface SchedulerEvents {
  /** A task, or a step of a workflow, has its result. */
  completed: [end: AttemptEnd];
  /** An attempt did not succeed, and there will be another. */
  retrying: [end: AttemptEnd];
  /** No attempt is left. */
  failed: [end: AttemptEnd];
}

const DEFAULT_SLOTS = 32;
const CLOSE_MS = 10_000;
/** When the last attempt has ended, so long may the questions of those take who waited for it. */
const LAST_ANSWERS_MS = 500;
const CLOSED = 'the scheduler is closed';

/**
 * A scheduler within a program: durable tasks and schedules, whose handlers are functions of this process. Say what it
 * handles, then `start` it. Its events tell of the work of this process, and of lost work that it has found.
 */
export class Scheduler extends EventEmitter<SchedulerEvents> {
  /** The registry of services of the cluster. */
  readonly services = new Services(() => this.#connected(this.#closing !== undefined));
  readonly #functions = new Map<string, TaskFunction>();
  readonly #runs = new Runs(
    () => this.#connected(),
    (question) => this.#askNode(question),
  );
  /** Lists, pauses, resumes, removes, runs and backfills the schedules of the cluster. */
  readonly schedules = new Schedules(
    () => this.#connected(),
    this.#runs,
    () => this.#coordinator,
  );
  readonly #settings: SchedulerSettings;
  #coordinator = '';
  #node: ConfiguredNode | undefined;
  #client: SchedulerClient | undefined;
  #starting: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #isClosed = false;

  constructor(settings: SchedulerSettings) {
    super();
    requireSettings(settings);
    this.#settings = withoutUndefined(settings);
  }

  /**
   * Names a kind of work and the function that does it. That may be said before or after `start`: tasks of that name go
   * to the processes that have a handler, and wait while none has. Throws TypeError where the name is taken.
   */
  handle<Input, Result>(
    name: string,
    handler: Handler<Input, Result>,
    options: TaskOptions = {},
  ): Task<Input, Awaited<Result>> {
    requireHandler(name, handler);
    const checked = checkedOptions(options);
    this.#register(name, taskFunctionOf(handler));
    return new Task(name, checked, () => this.#connected(), this.#runs);
  }

  /** Names a kind of work that this process submits, and whose handler is in others. Its tasks wait for one that has it. */
  task<Input = unknown, Result = unknown>(name: string, options: TaskOptions = {}): Task<Input, Result> {
    // With a route it is taken only where, and once, the cluster routes: else this process itself might be given it.
    return new Task(name, { route: {}, ...checkedOptions(options) }, () => this.#connected(), this.#runs);
  }

  /**
   * Replaces the quota of a namespace in the whole cluster; `{}` lifts it. Resolves when that is durable. Rejects with
   * `TaskRejected` where the name or a number cannot be taken, and with `SchedulerUnavailable`.
   */
  async setQuota(namespace: string, quota: Quota): Promise<void> {
    const fault = quotaType.check(quota, 'quota');
    if (fault !== undefined) throw new TaskRejected(fault);
    await answerOf(this.#connected(), { type: 'set-quota', namespace, quota: { ...quota } }, 'quota-set');
  }

  /** The namespaces that have a quota, in the order of their names, read page by page. Rejects with `SchedulerUnavailable`. */
  async *quotas(): AsyncGenerator<QuotaStanding, void> {
    for await (const page of pagesOf(() => this.#connected(), { type: 'quotas' })) yield* page.quotas;
  }

  /**
   * Takes up its `config` and the files that this names anew, as `orrery node` does on SIGHUP. Answers the fields of the
   * configuration that have changed and count now, and those that need a restart. What has changed in the file of tasks
   * is submitted from then on, as after `start`: the log tells when it is in force. Throws an Error with file, line and
   * remedy where a file has a mistake; then nothing has changed.
   */
  reload(): { readonly taken: readonly string[]; readonly needRestart: readonly string[] } {
    // That throws where the scheduler is not running.
    this.#connected();
    if (this.#node === undefined || !('config' in this.#settings)) {
      throw new TypeError('reload: only a scheduler with a config has files to read');
    }
    return this.#node.reload(configOf(this.#settings));
  }

  /** Names a task of several steps, which are added with `step`. */
  workflow<Input = null>(name: string, options: WorkflowOptions = {}): Workflow<Input, Record<never, never>> {
    const known = { timeoutMs: true, priority: true, limit: true, route: true, dedupeForMs: true };
    const register = (step: string, work: TaskFunction): void => this.#register(step, work);
    return new Workflow(name, checkedOptions(options, known), register, () => this.#connected(), this.#runs);
  }

  /**
   * Resolves when tasks can be submitted. What was left of earlier lives goes on. Rejects where the folder or the
   * configuration cannot be used, and may then be called again; and with `SchedulerUnavailable` after `close`.
   */
  start(): Promise<void> {
    if (this.#closing !== undefined)
      return Promise.reject(new SchedulerUnavailable(`${CLOSED}; make a new one`, false));
    return (this.#starting ??= this.#start().catch((error: unknown) => {
      this.#starting = undefined;
      throw error;
    }));
  }

  /** @internal One that counts as started, and asks this client. */
  static withoutNode(client: SchedulerClient): Scheduler {
    const scheduler = new Scheduler({ folder: '' });
    scheduler.#client = client;
    scheduler.#starting = Promise.resolve();
    return scheduler;
  }

  /** A run by its id, also of another process. */
  run<Result>(id: string): Run<Result> {
    if (typeof id !== 'string') throw new TypeError(`run: ${String(id)} is no id; give what Run.id was`);
    return this.#runs.of(id);
  }

  /**
   * The runs of the cluster that are in one state, read page by page: those that wait as they are due, others the newest
   * first. A workflow is one run, without its steps. Rejects with `TaskRejected` for a wrong filter, and with `SchedulerUnavailable`.
   */
  runs(filter: RunFilter): AsyncGenerator<ListedRun, void> {
    return listRuns(() => this.#connected(), this.#runs, filter);
  }

  /**
   * Begins no more work, waits up to `graceMs` milliseconds for what runs, and lets go of the folder. Until then handlers
   * can still submit, and results still come. What has not ended by then is told by its signal, and is tried again by another process or at the next start.
   */
  close({ graceMs = CLOSE_MS }: { readonly graceMs?: number } = {}): Promise<void> {
    return (this.#closing ??= this.#close(graceMs));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #register(name: string, work: TaskFunction): void {
    if (this.#functions.has(name)) throw new TypeError(`"${name}" has a handler already; give this one another name`);
    this.#functions.set(name, work);
    this.#node?.functionsAdded();
  }

  async #start(): Promise<void> {
    const settings = this.#settings;
    if ('folder' in settings) requireNoFile(settings.folder);
    const config = configOf(settings);
    this.#coordinator = config.coordinator;
    const log = settings.log ?? warningsOf(lineLog(config.node));
    this.#node = await startConfiguredNode(config, {
      log,
      functions: this.#functions,
      isControlled: 'config' in settings,
      observed: (record) => this.#observed(record),
      halted: (reason) => {
        log('error', 'halted', { reason });
        void this.close({ graceMs: 0 });
      },
    });
    // Those that were added while it started.
    this.#node.functionsAdded();
    this.#client = new SchedulerClient(this.#node.node);
  }

  async #close(graceMs: number): Promise<void> {
    await this.#starting?.catch(() => undefined);
    try {
      if (this.#node !== undefined && this.#client !== undefined) await this.#stop(this.#node, this.#client, graceMs);
    } finally {
      this.#isClosed = true;
      this.#runs.close();
    }
    // The event loop may end now.
    await wait(0);
  }

  async #stop(node: ConfiguredNode, client: SchedulerClient, graceMs: number): Promise<void> {
    await this.services.close(client);
    await drainRunner(node.node, graceMs);
    const untilMs = performance.now() + Math.min(graceMs, LAST_ANSWERS_MS);
    while (client.waitingCount > 0 && performance.now() < untilMs) await wait(5);
    client.close();
    await node.stop();
  }

  /** Services end before the grace begins, and all else after it. */
  #connected(isClosed = this.#isClosed): SchedulerClient {
    if (isClosed) throw new SchedulerUnavailable(CLOSED, false);
    if (this.#client !== undefined) return this.#client;
    throw new SchedulerUnavailable('the scheduler has not been started; call start() and wait for it', false);
  }

  async #askNode(question: ControlQuestion): Promise<ControlResult> {
    if (this.#node === undefined || this.#client?.isClosed !== false) throw new SchedulerUnavailable(CLOSED, false);
    return taken(await this.#node.ask(question));
  }

  #observed(record: ObservedRecord): void {
    this.#runs.observed(record);
    const end = attemptEndIn(record);
    if (end === undefined) return;
    const { executionId: runId, attempt, outcome, state } = end;
    const event = state === 'SUCCEEDED' ? 'completed' : state === 'FAILED' ? 'failed' : 'retrying';
    this.emit(event, { runId, attempt, outcome });
  }
}

/** What types say already, for programs without them. */
function requireSettings(settings: object): void {
  const { folder, config } = settings as { readonly folder?: unknown; readonly config?: unknown };
  if ((typeof folder === 'string') !== (typeof config === 'string')) return;
  throw new TypeError(
    "Scheduler: give a folder, as in { folder: 'data' }, or else a config, as in { config: 'n1.yaml' }",
  );
}

function configOf(settings: SchedulerSettings): NodeConfig {
  const config =
    'config' in settings
      ? readConfig(settings.config)
      : singleNodeConfig(settings.folder, settings.slots ?? DEFAULT_SLOTS);
  const slots = settings.slots ?? config.slots;
  const prefetch = prefetchOf(config, settings.prefetch);
  return { ...config, ...routingOf(settings, config), slots, prefetch, ...scalingOf(settings.scaling) };
}

function routingOf(settings: SchedulerSettings, config: NodeConfig): Pick<NodeConfig, 'labels' | 'queues'> {
  const { labels = config.labels, queues = config.queues } = settings;
  const [fault] = routingSchema.safeParse({ labels, queues }).error?.issues ?? findVainQueues({ ...config, queues });
  if (fault !== undefined) throw new TypeError(`${fault.path.join('.')}: ${fault.message}`);
  return { labels: [...labels], queues: [...queues] };
}

function requireNoFile(folder: string): void {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() !== false) return;
  throw new TypeError(`folder: ${folder} is a file; name a folder, which is made where it is missing`);
}

function warningsOf(log: Log): Log {
  return (level, message, fields) => {
    if (level !== 'info') log(level, message, fields);
  };
}
