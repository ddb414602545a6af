import type { StandardSchemaV1 } from '@standard-schema/spec';
import {
  ABSENT_INPUT,
  dedupedRunId,
  fannedOut,
  inNamespace,
  namespaceOf,
  notAHandler,
  qualified,
  type FanOut,
  type StoredValue,
} from '../scheduler/model/index.js';
import type { TaskDefinition } from '../scheduler/index.js';
import type { AnySignals, NamedSignal, PayloadOf, SignalArguments, SignalName } from './replay/signal-types.js';
import { sendSignal, signalOf, type InitialSignal, type SignalOptions } from './durable/signals.js';
import { TaskRejected } from './errors.js';
import { broadcastOf, shardsOf, type BroadcastOptions, type Shards } from './workflows/fan-out.js';
import { submitTask } from './requests.js';
import type { Run } from './runs.js';
import { submitAll, submitRuns } from './submit-all.js';
import { Submittable, type Submitter } from './submittable.js';
import {
  cronOf,
  definitionOf,
  keyOf,
  optionsOfSubmission,
  requireKnown,
  routedAs,
  scheduleOfSubmission,
  type ScheduleOptions,
  type SubmitManyOptions,
  type SubmitOptions,
  type TaskOptions,
} from './task-options.js';
import { Versions } from './versions.js';
import { requireSameForAllSteps, storedInput, validInput, type Defaults } from './input.js';
import { submitInTransaction, submitOneInTransaction } from './transactions.js';

/** A named kind of work that can be submitted and scheduled. Created by `Scheduler.handle`, `durable` or `task`. */
export class Task<Input, Result, Signals = AnySignals> extends Submittable {
  /** @internal */
  constructor(
    name: string,
    private readonly options: TaskOptions,
    submitter: Submitter,
    schema?: StandardSchemaV1,
    /** Set in the copies that `sharded` and `broadcast` return. */
    private readonly fanOut?: FanOut,
    /**
     * The kind of function that was registered. Undefined if the handler is elsewhere, and so may have an unknown
     * schema.
     */
    private readonly kind?: 'handler' | 'durable',
  ) {
    super(name, submitter, schema);
    const { schemas } = submitter.runs;
    // The handler's own schema takes precedence, because another one may strip a field that the handler needs.
    if (schema !== undefined && (kind !== undefined || !schemas.has(name))) schemas.set(name, schema);
  }

  /** Lists, rolls back and resumes the versions in the task's `rollout`. */
  get versions(): Versions {
    return new Versions(this.options.rollout?.name ?? this.name, this.submitter.client);
  }

  /** Returns a copy of this task that runs once per shard (`context.shard`), with results in shard order. */
  sharded(shards: Shards): Task<Input, Result[]> {
    return this.#fannedOut(shardsOf(shards));
  }

  /** Returns a copy of this task that runs once on every matching live worker, with results keyed by node name. */
  broadcast(options: BroadcastOptions = {}): Task<Input, Readonly<Record<string, Result>>> {
    requireKnown(options, { concurrency: true, atOnce: true, graceMs: true });
    return this.#fannedOut(broadcastOf(options)[0]);
  }

  #fannedOut<Results>(fanOut: FanOut): Task<Input, Results> {
    if (this.fanOut !== undefined)
      throw new TaskRejected(`${this.name}: is already sharded or broadcast; call this on the original task`);
    return new Task(this.name, this.options, this.submitter, this.schema, fanOut, this.kind);
  }

  /** Marks the definition as durable, or wraps it in the workflow that runs its shards or its broadcast. */
  #withKind(task: TaskDefinition): TaskDefinition {
    if (this.submitter.isWorkflow?.(this.name) === true) throw new TaskRejected(notAHandler(this.name));
    if (this.fanOut === undefined) return this.kind === 'durable' ? { ...task, durable: true } : task;
    // For a sharded or broadcast task, `heartbeatMs` applies to each child run. The parent sends no heartbeats.
    const { heartbeatMs: _heartbeatMs, ...whole } = task;
    return { ...whole, ...fannedOut(task, this.fanOut) };
  }

  /**
   * Builds the definition of one submission. It stays synchronous without a schema, so that `submitAll` can measure how
   * long encoding blocks the event loop. With `isOpaque`, the input is stored as a string that the cluster never
   * parses.
   */
  #define(
    input: Input,
    options: SubmitOptions,
    isOpaque = false,
    defaults: Defaults = 'now',
  ): TaskDefinition | Promise<TaskDefinition> {
    const ownOptions = optionsOfSubmission(this.options, options);
    const schedule = scheduleOfSubmission(options, this.submitter.clock.wallMs());
    const define = (stored: StoredValue): TaskDefinition => {
      const task = definitionOf(this.name, this.name, stored, schedule, ownOptions, options.key);
      return this.#withKind(routedAs(task, options));
    };
    if (this.schema !== undefined) return this.#validInput(input, defaults, isOpaque).then(define);
    // A handler in another process may have a schema that tells undefined from null.
    const notesUndefined = this.kind === undefined;
    return define(
      input === undefined && notesUndefined ? ABSENT_INPUT : storedInput(input, 'input', { isOpaque, notesUndefined }),
    );
  }

  /**
   * Only a handler needs the same schema output in every attempt. A durable function records the output in its journal.
   */
  #validInput(input: Input, defaults: Defaults, isOpaque = false): Promise<StoredValue> {
    const mustBeStable = this.kind === 'handler';
    return validInput(this.name, this.schema, input, { isOpaque, defaults, mustBeStable });
  }

  /**
   * Submits one run. Resolves once the run is durable, so that it survives a crash of any process. With a `transaction`,
   * it resolves once the outbox row is written, and rejects with any error from the query.
   * @throws TaskRejected if the input or an option is invalid, or a quota is exceeded.
   * @throws SchedulerUnavailable if the scheduler is not running or does not respond.
   * @example
   * ```ts
   * const run = await mail.submit('ada@example.org', { delayMs: 60_000, key: 'welcome-ada' });
   * ```
   */
  async submit(input: Input, options: SubmitOptions = {}): Promise<Run<Result, Signals>> {
    const { transaction } = options;
    const isOpaque = (transaction ?? this.fanOut) === undefined;
    const defined = this.#define(input, options, isOpaque);
    const task = 'then' in defined ? await defined : defined;
    if (transaction !== undefined) return submitOneInTransaction<Result>(this.submitter, transaction, task);
    return this.submitter.runs.submitted(await submitTask(this.submitter.client, task));
  }

  /**
   * Submits a durable run and sends it a signal, atomically. If a run with the same `key` exists, that run gets the
   * signal. If that run returns without reading it, the run fails. With `dedupeWhileOpen`, a new run gets the signal
   * instead. Rejects like `submit` and `Run.signal`.
   * @example
   * ```ts
   * await cart.submitWithSignal(null, { name: 'add', payload: item }, { key: customerId });
   * ```
   */
  async submitWithSignal<Name extends SignalName<Signals>>(
    input: Input,
    signal: InitialSignal & NamedSignal<Name, PayloadOf<Signals, Name>>,
    options: Omit<SubmitOptions, 'transaction'> = {},
  ): Promise<Run<Result, Signals>> {
    const { client, runs } = this.submitter;
    if ('key' in options && (options.key as unknown) === undefined)
      throw new TaskRejected('key: is undefined, so every call would start a new run; give a key, or omit the option');
    const stored = signalOf(client(), signal);
    const task = await this.#define(input, options);
    if ((options as SubmitOptions).transaction !== undefined)
      throw new TaskRejected('transaction: the outbox cannot hold a signal; submit the run, and signal it later');
    return runs.submitted(await submitTask(client, task, stored));
  }

  /**
   * Sends a signal to the durable run that was submitted with `runKey` as its `key`, in `namespace` if it had one.
   * Otherwise like `Run.signal`.
   * @example
   * ```ts
   * await order.signal(orderId, 'review', { approved: true });
   * ```
   */
  async signal<Name extends SignalName<Signals>>(
    runKey: string,
    name: Name,
    ...[payload, options = {}]: SignalArguments<
      PayloadOf<Signals, Name>,
      SignalOptions & Pick<SubmitOptions, 'namespace'>
    >
  ): Promise<void> {
    requireKnown(options, { key: true, namespace: true });
    const { namespace = '', ...own } = options;
    if (runKey === '') throw new TaskRejected('runKey: is empty; give the key that the run was submitted with');
    const runId = dedupedRunId(qualified(namespace, this.name), keyOf('runKey', runKey));
    await sendSignal(this.submitter.client, runId, [name, payload, own]);
  }

  /** @internal A child of a durable run is in its parent's namespace. */
  async defineChild(input: Input, options: SubmitOptions, parentId: string): Promise<TaskDefinition> {
    const namespace = namespaceOf(parentId);
    return this.#define(input, namespace === '' ? options : { ...options, namespace }, false, 'for-each-run');
  }

  /**
   * Submits one run per input, and resolves with the runs in order. With an order key or a debounce period, the inputs
   * are submitted one at a time, which keeps their order even in a failover.
   * @throws PartlySubmitted if it fails after some inputs were submitted, or may have been. Otherwise like `submit`.
   * @example
   * ```ts
   * const runs = await pay.submitMany(invoices, { keyOf: (invoice) => invoice.id });
   * ```
   */
  async submitMany(
    inputs: Iterable<Input>,
    options: SubmitManyOptions<Input> = {},
  ): Promise<readonly Run<Result, Signals>[]> {
    if ((options as SubmitOptions).key !== undefined)
      throw new TaskRejected(
        'key: would deduplicate all inputs into one run; pass keyOf, which gives each its own key',
      );
    const { keyOf: keyOfInput, ...shared } = options;
    if (keyOfInput !== undefined && typeof keyOfInput !== 'function')
      throw new TaskRejected(`keyOf: expected a function, got ${typeof keyOfInput}`);
    const optionsOf = (input: Input, index: number): SubmitOptions => {
      if (keyOfInput === undefined) return shared;
      const key = keyOfInput(input, index);
      // `submit` would take undefined as no key, and the batch would then not be safe to repeat.
      keyOf('keyOf', key);
      return { ...shared, key };
    };
    const { clock } = this.submitter;
    const dependsOnOrder = (options.orderKey ?? this.options.orderKey ?? this.options.debounceMs) !== undefined;
    const groupSize = dependsOnOrder ? 1 : undefined;
    if (options.transaction === undefined)
      return submitRuns(inputs, (input, index) => this.submit(input, optionsOf(input, index)), clock, groupSize);
    const tasks = await submitAll(inputs, async (input, index) => this.#define(input, optionsOf(input, index)), clock);
    return submitInTransaction(this.submitter, options.transaction, tasks);
  }

  /**
   * Creates or replaces a recurring schedule. Repeating an identical call changes nothing, so it is safe on every
   * start. Deleting the call from your code does not delete the schedule; use `scheduler.schedules.remove(id)`. Rejects
   * like `submit`.
   * @param id Unique in the cluster. Letters, digits and `. _ -`. `acme:nightly` is in the namespace `acme`.
   * @example
   * ```ts
   * await report.schedule('nightly', { cron: '0 3 * * *', timeZone: 'Europe/Berlin' }, null);
   * ```
   */
  async schedule(id: string, when: ScheduleOptions, input: Input): Promise<void> {
    const stored = await this.#validInput(input, 'for-each-run');
    if (this.fanOut !== undefined && this.kind === 'handler') await requireSameForAllSteps(this.schema, stored);
    const task = inNamespace(definitionOf(id, this.name, stored, cronOf(when), this.options));
    await submitTask(this.submitter.client, this.#withKind(task));
  }
}
