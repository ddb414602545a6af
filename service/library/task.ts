import { inNamespace } from '../../scheduler/namespaces/names.js';
import type { SchedulerClient } from '../scheduler/scheduler-client.js';
import type { Run, Runs } from './runs.js';
import { plainOf, submitTask } from './submitting.js';
import {
  cronOf,
  definitionOf,
  routedAs,
  scheduleOfSubmission,
  type ScheduleOptions,
  type SubmitOptions,
  type TaskOptions,
} from './task-options.js';
import { Versions } from './versions.js';

/** So many submissions are on their way at once. */
const TOGETHER = 256;

/** A kind of work with its handler. Made by `Scheduler.handle`; input and result have the types of the handler. */
export class Task<Input, Result> {
  /** @internal */
  constructor(
    readonly name: string,
    private readonly options: TaskOptions,
    private readonly client: () => SchedulerClient,
    private readonly runs: Runs,
  ) {}

  /** Shows, rolls back and resumes the versions of its `rollout`. */
  get versions(): Versions {
    return new Versions(this.name, this.client);
  }

  /**
   * Hands in one piece of work. Resolves when it is durable: from then on it is done, whoever dies. Rejects with
   * `TaskRejected` where the input or an option cannot be taken, and with `SchedulerUnavailable`.
   */
  async submit(input: Input, options: SubmitOptions = {}): Promise<Run<Result>> {
    const { key = '', priority = this.options.priority, limit = this.options.limit } = options;
    const ownOptions = {
      ...this.options,
      ...(options.attributes && { attributes: { ...this.options.attributes, ...options.attributes } }),
      ...(priority === undefined ? {} : { priority }),
      ...(limit === undefined ? {} : { limit }),
    };
    const schedule = scheduleOfSubmission(options, Date.now());
    const executionId = await submitTask(
      this.client,
      routedAs(definitionOf(this.name, this.name, plainOf(input), schedule, ownOptions, key), options),
    );
    return this.runs.of(executionId);
  }

  /** The same for any number of inputs; the runs are in their order. Where it rejects, some may have been taken. */
  async submitMany(inputs: Iterable<Input>, options: Omit<SubmitOptions, 'key'> = {}): Promise<readonly Run<Result>[]> {
    const runs: Run<Result>[] = [];
    let group: Promise<Run<Result>>[] = [];
    for (const input of inputs) {
      group.push(this.submit(input, options));
      if (group.length < TOGETHER) continue;
      runs.push(...(await Promise.all(group)));
      group = [];
    }
    return [...runs, ...(await Promise.all(group))];
  }

  /**
   * Does this work again and again. `id` names the schedule in the whole cluster: another one under the same id
   * replaces it, and the same one changes nothing, so it can be said at each start. Letters, digits and `. _ -`;
   * `acme:nightly` is one of the namespace `acme`.
   */
  async schedule(id: string, when: ScheduleOptions, input: Input): Promise<void> {
    await submitTask(this.client, inNamespace(definitionOf(id, this.name, plainOf(input), cronOf(when), this.options)));
  }
}
