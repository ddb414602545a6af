import { actor, type ActorSpec } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { SCHEDULER_ACTOR, schedulerAnswers, type SchedulerRequest } from '../../../scheduler/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import { isStepRetry, recordsToKeep, signalIn, type ScriptRecord } from './script.js';

/** The client is about to send a signal or a cancellation, or the cluster has confirmed one. */
export type MessageObservation =
  | { readonly type: 'message-sent'; readonly executionId: string; readonly signal?: string }
  | { readonly type: 'signal-accepted'; readonly executionId: string; readonly signal: string }
  | { readonly type: 'cancellation-accepted'; readonly executionId: string };

const understood = combineMessages(
  'durable-client',
  messages('durable-client', {
    'submit-task': { submissionId: t.string, task: t.plain },
    /** `retriesOn` lists the codes of `not-signalled` after which the request is repeated. */
    request: {
      executionId: t.string,
      request: t.plain,
      retriesOn: t.optional(t.array(t.string)),
      copy: t.optional(t.plain),
    },
  }),
  schedulerAnswers,
);
type ClientMessage = MessageOf<typeof understood>;
type ClientContext = Context<ClientMessage>;
type Request = Extract<ClientMessage, { type: 'request' }>;
type CopyRequest = Extract<SchedulerRequest, { type: 'copy-journal' }>;

/** What a retry from the failed step has read and still has to write. `last` then creates the retry. */
type Copy = Pick<CopyRequest, 'retryId' | 'at' | 'records' | 'messages'> & { readonly last: SchedulerRequest };

const TIMEOUT_MS = 700;
const RECORDS_PER_COPY = 2;

function emit(context: ClientContext, observation: MessageObservation): void {
  context.observe(observation);
}

function signalOf({ request }: Request): string | undefined {
  return (request as { readonly signal?: { readonly value: string } }).signal?.value;
}

function send(context: ClientContext, members: readonly string[], message: Request): void {
  const [request, signal] = [message.request as SchedulerRequest, signalOf(message)];
  if (request.type === 'cancel' || signal !== undefined)
    emit(context, { type: 'message-sent', executionId: message.executionId, ...(signal !== undefined && { signal }) });
  const member = addressOf<SchedulerRequest>(pickOne(context.random('member'), members), SCHEDULER_ACTOR);
  context.ask(member, request, { timeoutMs: TIMEOUT_MS, tag: message });
}

function retry(context: ClientContext, tag = context.answerTag): void {
  context.setTimer(context.uniqueId(), context.random('pause').between(100, 400), tag as Request);
}

/** A key that has come too late stays rejected. Every copy of the request derives the same next key. */
function withNextKey(message: Request): Request {
  const request = message.request as Extract<SchedulerRequest, { type: 'signal' }>;
  const { key } = request.signal;
  return key === undefined
    ? message
    : { ...message, request: { ...request, signal: { ...request.signal, key: `${key}+` } } };
}

function confirm(context: ClientContext, _state: unknown, { executionId }: { readonly executionId: string }): void {
  const signal = signalOf(context.answerTag as Request);
  if (signal !== undefined) emit(context, { type: 'signal-accepted', executionId, signal });
}

function copyOf({ answerTag }: ClientContext): { readonly executionId: string; readonly copy: Copy } {
  return answerTag as Request & { readonly copy: Copy };
}

/** Some pauses are long, so that another caller's retry starts while this copy is half done. */
function continueCopy(context: ClientContext, request: SchedulerRequest, copy: Copy): void {
  const pauseMs = pickOne(context.random('pause'), [0, 0, 0, 400]);
  context.setTimer(context.uniqueId(), pauseMs, { ...(context.answerTag as Request), request, copy });
}

function writeCopy(context: ClientContext, copy: Copy): void {
  const { retryId, at, last } = copy;
  const records = copy.records.slice(at, at + RECORDS_PER_COPY);
  const part = copy.messages.slice(0, records.length > 0 ? 0 : 1);
  const write: CopyRequest = { type: 'copy-journal', executionId: retryId, retryId, at, records, messages: part };
  const rest = { ...copy, at: at + records.length, messages: copy.messages.slice(part.length) };
  continueCopy(context, records.length + part.length > 0 ? write : last, rest);
}

const client = actor(understood, {
  init: (members: readonly string[]) => ({ members }),
  on: {
    'submit-task': (context, { members }, { submissionId, task }) =>
      send(context, members, { type: 'request', executionId: '', request: { type: 'submit', submissionId, task } }),
    request: (context, { members }, message) => send(context, members, message),
    accepted: confirm,
    signalled: confirm,
    'not-signalled'(context, _state, { code, executionId }) {
      const message = context.answerTag as Request;
      const { retriesOn = ['unknown-run', 'inbox-full'] } = message;
      if (!retriesOn.includes(code) || isStepRetry(executionId)) return;
      retry(context, code === 'ended' ? withNextKey(message) : message);
    },
    cancelled: (context, _state, { executionId }) => emit(context, { type: 'cancellation-accepted', executionId }),
    'not-cancelled': () => undefined,
    'not-retried'(context, _state, { reason }) {
      const message = context.answerTag as Request;
      // No scripted signal reports a payment.
      const request = { ...(message.request as SchedulerRequest), keepOthers: true };
      retry(context, reason.includes('has rejected a signal') ? { ...message, request } : message);
    },
    'journal-needed'(context, _state, { run: { executionId }, retryId }) {
      const last = { ...((context.answerTag as Request).request as SchedulerRequest), hasJournal: true };
      continueCopy(context, { type: 'read-journal', executionId }, { retryId, at: 0, records: [], messages: [], last });
    },
    journal(context, _state, { records: page, next: cursor }) {
      const { executionId, copy } = copyOf(context);
      const records = [...copy.records, ...page] as ScriptRecord[];
      if (cursor !== undefined)
        continueCopy(context, { type: 'read-journal', executionId, cursor }, { ...copy, records });
      else continueCopy(context, { type: 'read-inbox', executionId }, { ...copy, records: recordsToKeep(records) });
    },
    inbox(context, _state, { messages: page, hasMore }) {
      const { executionId, copy } = copyOf(context);
      const next = { ...copy, messages: [...copy.messages, ...page.filter((one) => signalIn(one) !== undefined)] };
      const after = hasMore ? page.at(-1)?.sequence : undefined;
      if (after === undefined) writeCopy(context, next);
      else continueCopy(context, { type: 'read-inbox', executionId, after }, next);
    },
    'journal-copied': (context) => writeCopy(context, copyOf(context).copy),
    rejected: (context) => retry(context),
    'scheduler-failed': (context) => retry(context),
  },
  signals: { askTimedOut: (context, _state, { tag }) => retry(context, tag) },
});

/** A client that repeats each request, at random members, until the cluster has confirmed it. */
export function durableClient(members: readonly string[]): ActorSpec {
  return { name: 'client', definition: client, params: members };
}
