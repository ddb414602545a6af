import { actor, type Actor } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import {
  SCHEDULER_ACTOR,
  schedulerAnswers,
  taskDefinitionType,
  type SchedulerRequest,
  type TaskDefinition,
} from '../../../scheduler/index.js';
import { namespaceOf, quotaType, type Quota } from '../../../scheduler/model/index.js';
import { TENANT } from './tasks/routed-tasks.js';

const submitterRequests = messages('submitter', {
  /**
   * Submits a task, trying one member after another until one accepts the task. `beforeSecondMs` delays the submission
   * until that many milliseconds before the next whole second, which is when schedule ticks are due. If `quota` is
   * given, that quota is first set for the namespace `TENANT`.
   */
  'submit-task': {
    submissionId: t.string,
    task: taskDefinitionType,
    beforeSecondMs: t.optional(t.int),
    quota: t.optional(quotaType),
  },
  /** Sends one cancellation to the next member, without retrying. */
  'cancel-execution': { executionId: t.string },
  /** Sends one removal to the next member, without retrying. */
  'remove-schedule': { taskId: t.string },
  'try-again': { submissionId: t.string },
});
const understood = combineMessages('submitter', submitterRequests, schedulerAnswers);
export type SubmitterMessage = MessageOf<typeof submitterRequests | typeof schedulerAnswers>;
type SubmitterContext = Context<SubmitterMessage>;

export interface SubmitterParameters {
  readonly [name: string]: Plain;
  readonly members: readonly string[];
  readonly timeoutMs: number;
}

interface SubmitterState {
  readonly members: readonly string[];
  readonly timeoutMs: number;
  readonly open: Map<string, { readonly task: TaskDefinition; tries: number }>;
  next: number;
  /** The quota to set before any task with a namespace is submitted. */
  quota?: Quota | 'is set';
}

/** Emitted for each attempt to submit, and when the submission ends. */
export type SubmitterObservation =
  | { readonly type: 'submission-sent'; readonly submissionId: string; readonly taskId: string; readonly tries: number }
  | { readonly type: 'submission-ended'; readonly submissionId: string; readonly how: string; readonly tries: number };

const PAUSE_MS = 200;
const SECOND_MS = 1000;

/**
 * A scheduler client that retries on timeouts and failures. It resends a submission with the same id to the next
 * member, until a member accepts or rejects the submission.
 */
export const submitter: Actor<SubmitterState, SubmitterMessage, SubmitterParameters> = actor(understood, {
  init: ({ members, timeoutMs }: SubmitterParameters): SubmitterState => ({
    members,
    timeoutMs,
    open: new Map(),
    next: 0,
  }),
  on: {
    'submit-task'(context, state, { submissionId, task, beforeSecondMs, quota }) {
      if (quota !== undefined) state.quota ??= quota;
      state.open.set(submissionId, { task, tries: 0 });
      if (beforeSecondMs === undefined) return submit(context, state, submissionId);
      const sinceMs = (context.wallMs() + beforeSecondMs) % SECOND_MS;
      context.setTimer(`again/${submissionId}`, Math.round(SECOND_MS - sinceMs), { type: 'try-again', submissionId });
    },
    'cancel-execution': (context, state, { executionId }) =>
      askNext(context, state, { type: 'cancel', executionId }, null),
    'remove-schedule': (context, state, { taskId }) =>
      askNext(context, state, { type: 'change-schedule', taskId, change: 'remove' }, null),
    'try-again': (context, state, { submissionId }) => submit(context, state, submissionId),
    accepted: (context, state, { submissionId }) => end(context, state, submissionId, 'accepted'),
    rejected: (context, state, { submissionId }) =>
      end(context, state, submissionId || (context.answerTag as string), 'rejected'),
    'quota-set'(context, state) {
      state.quota = 'is set';
      submit(context, state, context.answerTag as string);
    },
    'scheduler-failed': (context) => tryLater(context, context.answerTag),
  },
  signals: {
    askTimedOut: (context, _state, { tag }) => tryLater(context, tag),
  },
});

function submit(context: SubmitterContext, state: SubmitterState, submissionId: string): void {
  const submission = state.open.get(submissionId);
  if (submission === undefined) return;
  if (typeof state.quota === 'object' && namespaceOf(submission.task.id) !== '') {
    return askNext(context, state, { type: 'set-quota', namespace: TENANT, quota: state.quota }, submissionId);
  }
  submission.tries++;
  emit(context, { type: 'submission-sent', submissionId, taskId: submission.task.id, tries: submission.tries });
  askNext(context, state, { type: 'submit', submissionId, task: submission.task }, submissionId);
}

function askNext(context: SubmitterContext, state: SubmitterState, request: SchedulerRequest, tag: Plain): void {
  const member = state.members[state.next++ % state.members.length] ?? '';
  const { timeoutMs } = state;
  context.ask(addressOf(member, SCHEDULER_ACTOR), request, { timeoutMs, tag });
}

function tryLater(context: SubmitterContext, tag: Plain): void {
  if (typeof tag !== 'string') return;
  const delayMs = PAUSE_MS + context.random('pause').between(0, PAUSE_MS);
  context.setTimer(`again/${tag}`, delayMs, { type: 'try-again', submissionId: tag });
}

function end(context: SubmitterContext, state: SubmitterState, submissionId: string, how: string): void {
  const submission = state.open.get(submissionId);
  if (!state.open.delete(submissionId)) return;
  context.cancelTimer(`again/${submissionId}`);
  emit(context, { type: 'submission-ended', submissionId, how, tries: submission?.tries ?? 0 });
}

function emit(context: SubmitterContext, observation: SubmitterObservation): void {
  context.observe(observation);
}
