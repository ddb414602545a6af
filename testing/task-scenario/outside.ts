import { itemAt } from '../../props/required.js';
import { actor, type Actor } from '../../runtime/actor/actor.js';
import { addressOf } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { SCHEDULER_ACTOR, schedulerAnswers, taskDefinitionType, type TaskDefinition } from '../../scheduler/index.js';
import type { TaskObservation } from './observations.js';

export const OUTSIDE_NODE = 'user';
export const OUTSIDE_ACTOR = 'outside';
export const OUTSIDE = addressOf(OUTSIDE_NODE, OUTSIDE_ACTOR);

const own = messages('outside', {
  'submit-task': { submissionId: t.string, task: taskDefinitionType },
  'submit-again': { submissionId: t.string },
  'work-ended': { executionId: t.string, attempt: t.int, hadEffect: t.bool },
  'calm-second': {},
});
const understood = combineMessages('outside', own, schedulerAnswers);
export type OutsideMessage = MessageOf<typeof understood>;
type OutsideContext = Context<OutsideMessage>;

/**
 * `calmMs` is the simulated time by which the cluster has recovered from its faults. From then on, the actor emits
 * `calm-second` every second.
 */
export type OutsideParams = { readonly members: readonly string[]; readonly calmMs: number };

interface OutsideState extends OutsideParams {
  readonly unanswered: Map<string, TaskDefinition>;
  asked: number;
}

const ASK_TIMEOUT_MS = 2_000;
const PAUSE_MS = 250;
const SECOND_MS = 1_000;

/**
 * Represents everything outside the cluster. This actor submits the tasks and receives their side effects. No faults
 * are injected into it.
 */
export const outside: Actor<OutsideState, OutsideMessage, OutsideParams> = actor(understood, {
  init: (params: OutsideParams): OutsideState => ({ ...params, unanswered: new Map(), asked: 0 }),
  start: (context, { calmMs }) => context.setTimer('calm', calmMs, { type: 'calm-second' }),
  on: {
    'submit-task'(context, state, { submissionId, task }) {
      state.unanswered.set(submissionId, task);
      submit(context, state, submissionId);
    },
    'submit-again': (context, state, { submissionId }) => submit(context, state, submissionId),
    accepted(context, state, { submissionId, executionId }) {
      if (state.unanswered.delete(submissionId)) emit(context, { type: 'definition-accepted', executionId });
    },
    rejected(context, state, { submissionId, reason }) {
      emit(context, { type: 'definition-refused', taskId: state.unanswered.get(submissionId)?.id ?? '', reason });
    },
    'scheduler-failed': (context) => submitLater(context, context.answerTag),
    'work-ended': (context, _state, ended) => emit(context, ended),
    'calm-second'(context) {
      emit(context, { type: 'calm-second' });
      context.setTimer('calm', SECOND_MS, { type: 'calm-second' });
    },
  },
  signals: { askTimedOut: (context, _state, { tag }) => submitLater(context, tag) },
});

function submit(context: OutsideContext, state: OutsideState, submissionId: string): void {
  const task = state.unanswered.get(submissionId);
  if (task === undefined) return;
  const apiActor = addressOf(itemAt(state.members, state.asked++ % state.members.length), SCHEDULER_ACTOR);
  context.ask(apiActor, { type: 'submit', submissionId, task }, { timeoutMs: ASK_TIMEOUT_MS, tag: submissionId });
}

function submitLater(context: OutsideContext, submissionId: Plain): void {
  if (typeof submissionId !== 'string') return;
  context.setTimer(`again/${submissionId}`, PAUSE_MS, { type: 'submit-again', submissionId });
}

function emit(context: OutsideContext, observation: TaskObservation): void {
  context.observe(observation);
}
