import { actor, type Actor } from '../../runtime/actor/actor.js';
import { addressOf } from '../../runtime/actor/address.js';
import type { Context } from '../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { PROCESS_ACTOR } from '../../sim/process-nodes.js';
import { SubmissionReplies, Submissions, type SubmitRun } from './messages.js';
import type { HandlerObservation } from './observations.js';

const Timers = messages('submitter', { resend: { id: t.int }, tick: {} });
const Messages = combineMessages('submitter', Submissions, SubmissionReplies, Timers);
type SubmitterContext = Context<MessageOf<typeof Messages>>;

type Params = { readonly workers: readonly string[] };

interface State extends Params {
  /** The requests that no worker has confirmed, by id. A request is a submission, a signal or a cancellation. */
  readonly pending: Map<number, { readonly request: SubmitRun; tries: number; refusals: number }>;
}

const RESEND_MS = 1_000;
const TICK_MS = 500;
/** Each worker may refuse a submission this many times, because an application can register a task after it starts. */
const REFUSALS_PER_WORKER = 3;

/** Asks the workers in turn to submit each run, until one of them has. No fault is injected into this actor. */
export const submitter: Actor<State, MessageOf<typeof Messages>, Params> = actor(Messages, {
  init: (params: Params): State => ({ ...params, pending: new Map() }),
  start: (context) => context.setTimer('tick', TICK_MS, { type: 'tick' }),
  on: {
    'submit-run'(context, state, request) {
      state.pending.set(request.id, { request, tries: 0, refusals: 0 });
      send(context, state, request.id);
    },
    resend: (context, state, { id }) => send(context, state, id),
    'run-submitted'(context, state, { id, runId }) {
      const request = state.pending.get(id)?.request;
      state.pending.delete(id);
      // Only a submission has follow-ups. A request with a `runId` is a follow-up itself.
      if (request === undefined || request.runId !== undefined) return;
      emit(context, { type: 'submission-accepted', runId });
      for (const { atMs, ...followUp } of request.followUps ?? []) {
        context.setTimer(`follow-up/${followUp.id}`, atMs, {
          type: 'submit-run',
          task: request.task,
          runId,
          ...followUp,
        });
      }
    },
    'run-not-submitted'(context, state, { id, reason, isFinal }) {
      const pending = state.pending.get(id);
      if (pending === undefined) return;
      if (isFinal || ++pending.refusals >= REFUSALS_PER_WORKER * state.workers.length)
        emit(context, { type: 'submission-rejected', task: pending.request.task, reason });
    },
    tick(context) {
      emit(context, { type: 'time-passed' });
      context.setTimer('tick', TICK_MS, { type: 'tick' });
    },
  },
});

function send(context: SubmitterContext, { pending, workers }: State, id: number): void {
  const submission = pending.get(id);
  if (submission === undefined) return;
  context.send(addressOf(workers[(id + submission.tries++) % workers.length]!, PROCESS_ACTOR), submission.request);
  context.setTimer(`resend/${id}`, RESEND_MS, { type: 'resend', id });
}

function emit(context: SubmitterContext, observation: HandlerObservation): void {
  context.observe(observation);
}
