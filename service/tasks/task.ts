import type { StandardSchemaV1 } from '@standard-schema/spec';
import { fannedOut, inNamespace, type FanOut } from '../../scheduler/model/index.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import { TaskRejected } from './errors.js';
import { broadcastOf, shardsOf, type BroadcastOptions, type Shards } from './workflows/fan-out.js';
import { submitTask, type Accepted } from './requests.js';
import type { Run } from './runs.js';
import { submitAll } from './submit-all.js';
import { Submittable, type Submitter } from './submittable.js';
import {
  cronOf,
  definitionOf,
  optionsOfSubmission,
  requireKnown,
  routedAs,
  scheduleOfSubmission,
  type ScheduleOptions,
  type SubmitOptions,
  type TaskOptions,
} from './task-options.js';
import { Versions } from './versions.js';
import { storedInput, validInput } from './input.js';

/** A named kind of work that can be submitted and scheduled. Created by `Scheduler.handle` or `Scheduler.task`. */
export class Task<Input, Result> extends Submittable {
  /** @internal */
  constructor(
    name: string,
    private readonly options: TaskOptions,
    submitter: Submitter,
    schema?: StandardSchemaV1,
    private readonly fanOut?: FanOut,
  ) {
    super(name, submitter, schema);
  }

  /** Lists, rolls back and resumes the versions in the task's `rollout`. */
  get versions(): Versions {
    return new Versions(this.options.rollout?.name ?? this.name, this.submitter.client);
  }

  /** Returns a copy of this task that runs once per shard (`context.shard`), with results in shard order. */
  sharded(shards: Shards): Task<Input, Result[]> {
    return new Task(this.name, this.options, this.submitter, this.schema, shardsOf(shards));
  }

  /** Returns a copy of this task that runs once on every matching live worker, with results keyed by node name. */
  broadcast(options: BroadcastOptions = {}): Task<Input, Readonly<Record<string, Result>>> {
    requireKnown(options, { concurrency: true, atOnce: true, graceMs: true });
    return new Task(this.name, this.options, this.submitter, this.schema, broadcastOf(options)[0]);
  }

  #submit(task: TaskDefinition): Promise<Accepted> {
    if (this.fanOut === undefined) return submitTask(this.submitter.client, task);
    // For a sharded or broadcast task, `heartbeatMs` applies to each child run. The parent sends no heartbeats.
    const { heartbeatMs: _heartbeatMs, ...whole } = task;
    return submitTask(this.submitter.client, { ...whole, ...fannedOut(task, this.fanOut) });
  }

  /**
   * Submits one run. Resolves once the run is durable, so that it survives a crash of any process.
   * @throws TaskRejected if the input or an option is invalid, or a quota is exceeded.
   * @throws SchedulerUnavailable if the scheduler is not running or does not respond.
   * @example
   * ```ts
   * const run = await mail.submit('ada@example.org', { delayMs: 60_000, key: 'welcome-ada' });
   * ```
   */
  async submit(input: Input, options: SubmitOptions = {}): Promise<Run<Result>> {
    const { key = '' } = options;
    const ownOptions = optionsOfSubmission(this.options, options);
    const schedule = scheduleOfSubmission(options, this.submitter.clock.wallMs());
    // Stay synchronous without a schema, so that `submitAll` can measure how long encoding blocks the event loop.
    const stored = this.schema === undefined ? storedInput(input) : await validInput(this.name, this.schema, input);
    this.submitter.inspect(this.name, ownOptions);
    const accepted = await this.#submit(
      routedAs(definitionOf(this.name, this.name, stored, schedule, ownOptions, key), options),
    );
    return this.submitter.runs.submitted(accepted, key !== '');
  }

  /** Submits one run per input, and resolves with the runs in order. If it rejects, some may have been submitted. */
  async submitMany(inputs: Iterable<Input>, options: Omit<SubmitOptions, 'key'> = {}): Promise<readonly Run<Result>[]> {
    if ((options as SubmitOptions).key !== undefined)
      throw new TaskRejected(
        'key: would deduplicate all inputs into one run; call submit() with a separate key for each',
      );
    return submitAll(inputs, (input) => this.submit(input, options), this.submitter.clock);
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
    const stored = await validInput(this.name, this.schema, input);
    await this.#submit(inNamespace(definitionOf(id, this.name, stored, cronOf(when), this.options)));
  }
}
