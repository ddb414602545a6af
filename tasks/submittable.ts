import type { Clock } from './clock.js';
import type { Connection } from './connection.js';
import type { Runs } from './runs.js';
import type { StandardSchemaV1 } from '@standard-schema/spec';
import { sendRequest } from './requests.js';

/** The parts of the scheduler that a task or workflow uses. */
export interface Submitter {
  /** Throws SchedulerUnavailable unless the scheduler is running. */
  readonly client: () => Connection;
  readonly runs: Runs;
  readonly clock: Clock;
  /** The real clock. It is set only if `clock` is virtual. */
  readonly realClock?: Clock;
  /** Whether this process has a workflow with this name, and no handler. */
  readonly isWorkflow?: (name: string) => boolean;
}

/** The members that `Task` and `Workflow` have in common. */
export abstract class Submittable {
  /** @internal */
  constructor(
    readonly name: string,
    /** @internal */
    protected readonly submitter: Submitter,
    /** @internal */
    protected readonly schema?: StandardSchemaV1,
  ) {}

  /**
   * Pauses this task, or this workflow's steps, in the whole cluster until `resume()`. No new attempts start, but
   * running attempts finish. New runs are accepted, and wait. Resolves when the pause is durable. Rejects with
   * `TaskRejected` with the gossip coordinator. Can also reject with `SchedulerUnavailable`.
   */
  async pause(): Promise<void> {
    await sendRequest(
      this.submitter.client(),
      { type: 'change-task', name: this.name, change: 'pause' },
      'task-changed',
    );
  }

  /** Lets the waiting runs start again. Does nothing unless paused. Rejects like `pause`. */
  async resume(): Promise<void> {
    await sendRequest(
      this.submitter.client(),
      { type: 'change-task', name: this.name, change: 'resume' },
      'task-changed',
    );
  }

  /** Whether any process or operator has paused this task or workflow. Rejects with `SchedulerUnavailable`. */
  async isPaused(): Promise<boolean> {
    const request = { type: 'paused-tasks', name: this.name } as const;
    return (await sendRequest(this.submitter.client(), request, 'paused-tasks')).names.length > 0;
  }
}
