import { EventEmitter, setMaxListeners } from 'node:events';
import { FIELDS, quotaType, type Quota } from '../scheduler/model/index.js';
import type { AnySignals } from './replay/signal-types.js';
import { CLOSING } from '../service/executors/function/context-keys.js';
import { inCleanContext, inCleanContextOn } from '../service/process/async-context.js';
import { lineLog, type Log } from '../service/log/log.js';
import {
  durableFunctions,
  pausingDurableRuns,
  type TaskFunction,
} from '../service/executors/function/function-executor.js';
import { withoutUndefined } from '../service/client/without-undefined.js';
import type { Backend } from './backend/backend.js';
import { backendOf, type BackendFactory } from './backend/choose-backend.js';
import { CLOSED } from './connection.js';
import type { DurableFunction } from './replay/context.js';
import { durableFunctionOf, type DurableOptions } from './durable/register.js';
import { sendRequest, pagesOf } from './requests.js';
import { AttemptEvents, type AttemptEvent, type SchedulerEvents } from './events.js';
import { SchedulerUnavailable, TaskRejected } from './errors.js';
import {
  withHandlerSchema,
  strippingInput,
  applyingOptions,
  HandlerDeclarations,
  requireHandler,
  taskFunctionOf,
  type LoggingHandler,
} from './handler.js';
import { nodeClock } from './backend/node-clock.js';
import { listRuns, type ListedRun, type RunFilter } from './listed-runs.js';
import { Runs, type Run } from './runs.js';
import { Schedules } from './schedules.js';
import { Services } from './services.js';
import { isRemote, requireSettings, type SchedulerSettings } from './settings.js';
import type { Submitter } from './submittable.js';
import { checkedOptions, type TaskOptions } from './task-options.js';
import { readTask, type AnySpec, type TaskSpec } from './task-spec.js';
import { Task } from './task.js';
import type { WorkflowOptions } from './workflows/workflow-types.js';
import { Workflow } from './workflows/workflow.js';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import type { Plain } from '../runtime/schema/data.js';
import { sleep as wait } from '../runtime/node/real-time.js';
import type { Stored, SurvivesStorage } from '../service/values/stored.js';
import { splitSchema, type SchemaOption } from './input.js';
import type { OutboxRelay } from './outbox/relay.js';
import type { DatabaseClient } from './outbox/drivers.js';
import { startRelay, type RelayOptions } from './transactions.js';

/** A namespace's quota. `openNow` is the current number of its unfinished runs. */
export interface QuotaStanding {
  readonly namespace: string;
  readonly quota: Quota;
  readonly openNow: number;
}

const CLOSE_MS = 10_000;

/**
 * A scheduler for durable tasks, schedules and workflows. It runs a node in this process, or connects to the cluster at
 * `url`. Register handlers, then call `start`. It emits events for the attempts that this process runs, and for lost
 * attempts that its node reclaims.
 *
 * @example
 * ```ts
 * const scheduler = new Scheduler({ folder: 'data' });
 * const greet = scheduler.handle('greet', (name: string) => `Hello, ${name}`);
 * await scheduler.start();
 *
 * const run = await greet.submit('Ada');
 * console.log(await run.result());
 * await scheduler.close();
 * ```
 */
export class Scheduler extends EventEmitter<SchedulerEvents> {
  /** The cluster's service registry. */
  readonly services: Services;
  /** Lists, pauses, resumes, removes, runs and backfills the schedules of the cluster. */
  readonly schedules: Schedules;
  readonly #factory: BackendFactory;
  /** The wrapped handlers, durable functions and workflow steps, by name. The backend shares this map. */
  readonly #functions = new Map<string, TaskFunction>();
  readonly #declarations = new HandlerDeclarations();
  readonly #runs: Runs;
  readonly #events = new AttemptEvents(this);
  readonly #submitter: Submitter;
  readonly #closeStarted = new AbortController();
  readonly #relays: OutboxRelay[] = [];
  readonly #settings: SchedulerSettings;
  #backend: Backend | undefined;
  /** Set before `#backend`, because the backend can start attempts before its own start has resolved. */
  #log: Log | undefined;
  #starting: Promise<void> | undefined;
  /** Set when `close` is called. Requests still work during the grace period, until `#isClosed` is set. */
  #closing: Promise<void> | undefined;
  #isClosed = false;

  constructor(settings: SchedulerSettings) {
    super();
    requireSettings(settings);
    setMaxListeners(0, this.#closeStarted.signal);
    this.#settings = withoutUndefined(settings);
    this.#factory = backendOf(settings);
    const { time } = this.#factory;
    const client = (): Backend => this.#connected();
    this.#runs = new Runs(client, nodeClock(time));
    this.services = new Services(() => this.#connected(this.#closing !== undefined), time);
    // Reading a definitions file needs the YAML parser, which most applications never load.
    this.schedules = new Schedules(client, this.#runs, async (file) =>
      (await import('./backend/schedule-diff.js')).diffSchedules(file, client),
    );
    this.#submitter = {
      client,
      runs: this.#runs,
      clock: nodeClock(time),
      isWorkflow: (name) => this.#declarations.isWorkflow(name),
      ...(time !== undefined && { realClock: nodeClock() }),
    };
  }

  /** Registers the handler of a task from `defineTask`, which provides the name, the types and the options. */
  handle<Input, Result, Parsed, Checkpoint = Plain>(
    spec: TaskSpec<Input, Result, Parsed>,
    handler: LoggingHandler<NoInfer<Parsed>, NoInfer<Result>, Checkpoint>,
  ): Task<Input, Stored<Result>>;
  /**
   * Registers the handler of a task, and returns the task for submitting and scheduling. It can be called before or
   * after `start`. Runs go to the processes that have the handler, and wait while none does.
   * @throws TypeError if the name already has a handler in this process.
   * @throws TaskRejected if an option is unknown.
   * @example
   * ```ts
   * const mail = scheduler.handle('mail', ({ to }) => sendMail(to), { schema: z.object({ to: z.email() }) });
   * ```
   */
  handle<Schema extends StandardSchemaV1, Result, Checkpoint = Plain>(
    name: string,
    handler: LoggingHandler<StandardSchemaV1.InferOutput<Schema>, Result, Checkpoint>,
    options: TaskOptions & SchemaOption<Schema>,
  ): Task<StandardSchemaV1.InferInput<Schema>, Stored<Awaited<Result>>>;
  /**
   * Registers the handler of a task, and returns the task for submitting and scheduling. The input has the type that
   * the handler declares. Runs go to the processes that have the handler, and wait while none does.
   * @throws TypeError if the name already has a handler in this process.
   * @throws TaskRejected if an option is unknown.
   * @example
   * ```ts
   * const mail = scheduler.handle('mail', (to: string) => sendMail(to), { retry: { maxAttempts: 5 } });
   * ```
   */
  handle<Input, Result, Checkpoint = Plain>(
    name: string,
    handler: LoggingHandler<Input, Result, Checkpoint> & SurvivesStorage<Input>,
    options?: TaskOptions,
  ): Task<Input, Stored<Awaited<Result>>>;
  handle(
    task: string | AnySpec,
    handler: LoggingHandler<never, unknown, never>,
    given?: TaskOptions,
  ): Task<unknown, unknown> {
    const { name, options, schema } = readTask(task, given);
    requireHandler(name, handler);
    this.#register(name, pausingDurableRuns(name, withHandlerSchema(name, schema, taskFunctionOf(handler))), options);
    return new Task(name, options, this.#submitter, schema, undefined, 'handler');
  }

  /** Registers the durable function of a task from `defineTask`, which provides the name, the types and the options. */
  durable<Input, Result, Parsed, Signals = AnySignals>(
    spec: TaskSpec<Input, Result, Parsed, Signals>,
    durable: DurableFunction<NoInfer<Parsed>, NoInfer<Result>, NoInfer<Signals>>,
  ): Task<Input, Stored<Result>, Signals>;
  /** Registers a durable function whose input is validated by `schema`. */
  durable<Schema extends StandardSchemaV1, Result, Signals = AnySignals>(
    name: string,
    durable: DurableFunction<StandardSchemaV1.InferOutput<Schema>, Result, Signals>,
    options: DurableOptions & SchemaOption<Schema>,
  ): Task<StandardSchemaV1.InferInput<Schema>, Stored<Awaited<Result>>, Signals>;
  /**
   * Registers a function whose progress survives crashes and deploys, and returns its task. See {@link DurableContext}.
   * It needs a coordinator other than gossip. Throws like `handle`.
   * @example
   * ```ts
   * const trial = scheduler.durable('trial', async (to: string, run) => {
   *   await run.sleep('trial', { ms: 14 * 86_400_000 });
   *   await run.step('remind', () => sendMail(to));
   * });
   * ```
   */
  durable<Input, Result, Signals = AnySignals>(
    name: string,
    durable: DurableFunction<Input, Result, Signals> & SurvivesStorage<Input>,
    options?: DurableOptions,
  ): Task<Input, Stored<Awaited<Result>>, Signals>;
  durable(
    task: string | AnySpec,
    durable: DurableFunction<never, unknown>,
    given?: TaskOptions,
  ): Task<unknown, unknown> {
    const { name, options, schema } = readTask(task, given);
    requireHandler(name, durable);
    const stepFailed = (event: Omit<AttemptEvent, 'task'>): void =>
      this.#events.emit('stepFailed', { task: name, ...event });
    // For a durable function, `retry` and `timeoutMs` apply to each step, so they are not declared for the run.
    const { retry: _retry, timeoutMs: _timeoutMs, ...ofRun } = options;
    const work = durableFunctionOf(options, this.#submitter, { durable, schema, stepFailed });
    this.#register(name, strippingInput(schema, work), ofRun, true);
    return new Task(name, options, this.#submitter, schema, undefined, 'durable');
  }

  /** Returns a task from `defineTask` whose handler is in another process, for submitting only. */
  task<Input, Result, Signals = AnySignals>(
    spec: TaskSpec<Input, Result, unknown, Signals>,
  ): Task<Input, Stored<Result>, Signals>;
  /** Returns a task whose handler is in another process, for submitting only. `schema` validates its input. */
  task<Schema extends StandardSchemaV1, Result = unknown>(
    name: string,
    options: TaskOptions & SchemaOption<Schema>,
  ): Task<StandardSchemaV1.InferInput<Schema>, Stored<Result>>;
  /** Returns a task whose handler is in another process. Its runs wait until such a process is available. */
  task<Input = unknown, Result = unknown>(name: string, options?: TaskOptions): Task<Input, Stored<Result>>;
  task(task: string | AnySpec, given?: TaskOptions): Task<unknown, unknown> {
    const { name, options: own, schema } = readTask(task, given);
    // The cluster adds a handler's options too, but may not have stored those of a new one yet.
    const options = { ...this.#declarations.optionsOf(name), ...own };
    if (isRemote(this.#settings)) return new Task(name, options, this.#submitter, schema);
    // With the gossip coordinator, a process without the handler could claim the run, so the submission must fail. An
    // empty `route` does that: gossip rejects every route, and the other coordinators accept this one.
    return new Task(name, { route: {}, ...options }, this.#submitter, schema);
  }

  /**
   * Replaces a namespace's quota in the whole cluster. `{}` removes it. Resolves when the change is durable. Rejects
   * with `TaskRejected` if the name or a number is invalid, and with `SchedulerUnavailable`.
   */
  async setQuota(namespace: string, quota: Quota): Promise<void> {
    const problem = quotaType.check(quota, 'quota');
    if (problem !== undefined) throw new TaskRejected(problem);
    await sendRequest(this.#connected(), { type: 'set-quota', namespace, quota: { ...quota } }, 'quota-set');
  }

  /** Lists the namespaces that have a quota, sorted by name. Rejects with `SchedulerUnavailable`. */
  async *quotas(): AsyncGenerator<QuotaStanding, void> {
    for await (const page of pagesOf(() => this.#connected(), { type: 'quotas' })) yield* page.quotas;
  }

  /**
   * Rereads the `config` file and the files that it names, as `orrery node` does on SIGHUP. Returns the changed fields
   * that are now in effect, and those that need a restart. Changed task definitions are submitted in the background,
   * and the log reports when they are in effect. If a file is invalid, it throws an Error with the file and line, and
   * changes nothing.
   */
  reload(): { readonly taken: readonly string[]; readonly needRestart: readonly string[] } {
    const backend = this.#connected();
    if (backend.reload === undefined || !('config' in this.#settings)) {
      throw new TypeError('reload: only a scheduler with a config has files to reload');
    }
    return this.#onNode(backend.reload.bind(backend));
  }

  /** Creates a workflow: a task made of steps, which you add with `step`. `schema` validates its input. */
  workflow<Schema extends StandardSchemaV1>(
    name: string,
    options: WorkflowOptions & SchemaOption<Schema>,
  ): Workflow<StandardSchemaV1.InferInput<Schema>, Record<never, never>, never, StandardSchemaV1.InferOutput<Schema>>;
  /** Creates a workflow: a task made of steps, which you add with `step`. See {@link Workflow} for an example. */
  workflow<Input = null>(
    name: string,
    options?: WorkflowOptions,
  ): Workflow<Input, Record<never, never>, never, Stored<Input>>;
  workflow(name: string, given: WorkflowOptions = {}): Workflow<unknown, Record<never, never>> {
    const [schema, options] = splitSchema(given);
    const known = {
      ...FIELDS.workflow,
      ...FIELDS.task,
      fairnessKey: true,
      orderKey: true,
      limit: true,
      route: true,
      onFailure: true,
      acceptedGraphs: true,
    };
    const register = (step: string, work: TaskFunction): void => {
      this.#declarations.addWorkflow(name, () => workflow.graphIds);
      this.#register(step, strippingInput(schema, work));
    };
    const workflow: Workflow<unknown, object> = new Workflow(
      name,
      checkedOptions(options, known),
      register,
      this.#submitter,
      schema,
    );
    return workflow;
  }

  /**
   * Starts the scheduler. Unfinished runs from earlier starts continue. A cluster member does not wait for its peers,
   * so requests reject with `SchedulerUnavailable` until a majority is up.
   * Rejects if the folder or the configuration is unusable, and can then be called again. After `close`, it rejects
   * with `SchedulerUnavailable`.
   *
   * With a `url`, it waits for the cluster. It rejects with `TaskRejected` if the token is refused, and with
   * `SchedulerUnavailable` if no member responds within `requestTimeoutMs`.
   */
  start(): Promise<void> {
    if (this.#closing !== undefined)
      return Promise.reject(new SchedulerUnavailable(`${CLOSED}; create a new one`, false));
    this.#starting ??= this.#onNode(() => this.#start()).catch((error: unknown) => {
      this.#starting = undefined;
      throw error;
    });
    return this.#starting;
  }

  /**
   * Returns a handle to the run with this id, which any process may have submitted. Does not check that the run exists.
   */
  run<Result, Signals = AnySignals>(id: string): Run<Stored<Result>, Signals> {
    return this.#runs.byId(id);
  }

  /**
   * Searches the cluster's runs, including archived ones. Pending runs are sorted by due time, and others newest first. A workflow is
   * listed as one run, without its steps. Rejects with `TaskRejected` if the filter is invalid, and with
   * `SchedulerUnavailable`.
   * @example
   * ```ts
   * for await (const run of scheduler.runs({ state: 'FAILED' })) console.log(run.id, run.reason);
   * ```
   */
  runs<Input = Plain>(filter: RunFilter = {}): AsyncGenerator<ListedRun<Input>, void> {
    return listRuns(() => this.#connected(), this.#runs, filter) as AsyncGenerator<ListedRun<Input>, void>;
  }

  /**
   * Starts a relay, which submits the runs that were written with the `transaction` option. `database` must not be in a
   * transaction. With a `pg` pool, the relay keeps one connection for LISTEN. It retries after errors, and stops when
   * it or the scheduler is closed. Throws `TaskRejected` for an invalid argument, and `SchedulerUnavailable`.
   */
  relay(database: DatabaseClient, options: RelayOptions = {}): OutboxRelay {
    const { log } = this.#connected(this.#closing !== undefined);
    const relay = this.#onNode(() => startRelay(this.#submitter, database, options, log));
    this.#relays.push(relay);
    return relay;
  }

  /**
   * Shuts down gracefully: starts no new attempts, waits up to `graceMs` (default 10,000) for running attempts, and
   * releases the folder. During the grace period, handlers can still submit runs and results still arrive. Attempts
   * that outlast the grace period are aborted, and are retried by another process or after the next start.
   */
  close({ graceMs = CLOSE_MS }: { readonly graceMs?: number } = {}): Promise<void> {
    return (this.#closing ??= this.#onNode(() => this.#close(graceMs)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Calls `code` on the node's clock. The node outlives the caller, so it must not inherit the caller's context. */
  #onNode<T>(code: () => T): T {
    return inCleanContextOn(this.#factory.time, code);
  }

  /**
   * Makes `work` available to the backend, and tells the cluster about it.
   *
   * @param declared The options that apply to all runs of the function. A workflow's step has none.
   */
  #register(name: string, work: TaskFunction, declared?: TaskOptions, isDurable = false): void {
    if (this.#functions.has(name)) throw new TypeError(`"${name}" already has a handler; choose another name`);
    const watched = this.#events.watching(name, declared ? applyingOptions(name, declared, work) : work);
    const registered: TaskFunction = (input, context) => {
      context[CLOSING] = this.#closeStarted.signal;
      return watched(input, context);
    };
    if (isDurable) durableFunctions.add(registered);
    this.#functions.set(name, registered);
    if (declared !== undefined) this.#declarations.add(name, declared, isDurable);
    this.#onNode(() => void this.#announce());
  }

  /** Resolves once the cluster has stored the options of the new handlers. */
  async #announce(): Promise<void> {
    this.#backend?.functionsAdded();
    if (this.#backend !== undefined) await this.#declarations.send(this.#backend, this.#closeStarted.signal);
  }

  async #start(): Promise<void> {
    const settings = this.#settings;
    this.#backend = await this.#factory.start({
      settings,
      functions: this.#functions,
      longestLeaseMs: this.#declarations.longestLeaseMs,
      events: this.#events,
      logAs: (node) => {
        const write = settings.log ?? warningsOf(lineLog(node));
        this.#log = (...line) => inCleanContext(() => write(...line));
        return this.#log;
      },
      halted: (reason) => this.#halted(reason),
    });
    // Announce the handlers that were registered during startup.
    const announced = this.#announce();
    // With a `config`, the node may be a member of a cluster, and `start` must not wait for its peers.
    if (!('config' in settings)) await announced;
  }

  /**
   * The node cannot continue, so this closes the scheduler and then emits `error`. It emits nothing if `start` fails,
   * which reports its own error, or if the scheduler was already closing.
   */
  #halted(reason: string): void {
    if (this.#closing !== undefined) return;
    const report = (): void => this.#events.halted(reason);
    const closed = this.close({ graceMs: 0 });
    this.#starting?.then(() => closed.then(report, report)).catch(() => undefined);
  }

  async #close(graceMs: number): Promise<void> {
    this.#closeStarted.abort();
    // A relay can stop at any point, so a database that hangs need not delay the shutdown.
    for (const relay of this.#relays) void relay.close();
    await this.#starting?.catch(() => undefined);
    try {
      if (this.#backend !== undefined) {
        await this.services.close(this.#backend);
        await this.#backend.close(graceMs);
      }
    } finally {
      this.#isClosed = true;
    }
    // Yield once, so that closed handles are released before the promise resolves.
    await wait(0);
  }

  /**
   * Returns the backend. Throws before `start` and after `close`. Callers that must stop as soon as `close` starts pass
   * their own `isClosed`.
   */
  #connected(isClosed = this.#isClosed): Backend {
    if (isClosed) throw new SchedulerUnavailable(CLOSED, false);
    if (this.#backend !== undefined) return this.#backend;
    throw new SchedulerUnavailable('the scheduler has not been started; call start() and await it', false);
  }
}

function warningsOf(log: Log): Log {
  return (level, message, fields) => {
    if (level !== 'info') log(level, message, fields);
  };
}
