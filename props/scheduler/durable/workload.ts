import { actor, type ActorSpec } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { Random } from '../../../runtime/ports.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import {
  SCHEDULER_ACTOR,
  schedulerAnswers,
  type SchedulerRequest,
  type TaskDefinition,
} from '../../../scheduler/index.js';
import { executionIdOf, LIMITS, qualified } from '../../../scheduler/model/index.js';
import type { WorkItem } from '../../../sim/index.js';
import { oneIn, pick } from '../workloads/draws.js';
import { task } from '../workloads/tasks/default-tasks.js';
import { TENANT } from '../workloads/tasks/routed-tasks.js';
import { SCRIPTED_FUNCTION, type Instruction } from './script.js';

/** The client is about to send a signal or a cancellation, or the cluster has confirmed a signal. */
export type MessageObservation =
  | { readonly type: 'message-sent'; readonly executionId: string }
  | { readonly type: 'signal-accepted'; readonly executionId: string; readonly signal: string };

export const DURABLE_CLIENT = 'c3';
const RUNS = 10;

/** Draws scripted runs, enough signals for all their waits, and cancellations. */
export function drawDurableWork(random: Random, faultMs: number): readonly WorkItem[] {
  const bursts = Array.from({ length: 3 }, () => random.between(1_000, faultMs - 3_000));
  const items = Array.from({ length: RUNS }, (_, n) =>
    drawRun(random, n, pick(random, bursts) + random.between(0, 20)),
  );
  return items.flat().sort((left, right) => left.atMs - right.atMs);
}

function drawRun(random: Random, n: number, startMs: number): readonly WorkItem[] {
  const id = qualified(oneIn(random, 5) ? TENANT : '', `flow-${n}`);
  const script = drawScript(random, id, true);
  const keyed = oneIn(random, 3) && { dedupeKey: 'k' };
  const definition = { ...scriptedTask(random, id, script), ...keyed };
  const executionId = executionIdOf(definition, `s${n}`);
  const to = `${DURABLE_CLIENT}/client`;
  const request = (afterMs: number, fields: SchedulerRequest): WorkItem => ({
    atMs: startMs + afterMs,
    to,
    message: { type: 'request', executionId, request: fields },
  });
  const rounds = script.some(({ op }) => op === 'continue') ? 2 : 1;
  const waits = rounds * script.filter(({ op }) => op === 'receive').length;
  const items = Array.from({ length: waits }, (_, m) => `m${n}.${m}`).flatMap((value) => {
    const key = oneIn(random, 3) && { key: value };
    const copies = key ? [`${value}a`, `${value}b`] : [value];
    return copies.map((signalId) => {
      const signal = { id: signalId, name: 'go', value, ...key };
      const submit = { type: 'submit', submissionId: keyed ? signalId : `s${n}`, task: definition, signal } as const;
      const afterMs = random.between(0, pick(random, [200, 3_000]));
      return request(afterMs, oneIn(random, 3) ? submit : { type: 'signal', executionId, signal });
    });
  });
  if (oneIn(random, 3)) items.push(request(random.between(0, 3_000), { type: 'cancel', executionId }));
  return [{ atMs: startMs, to, message: { type: 'submit-task', submissionId: `s${n}`, task: definition } }, ...items];
}

/** A quarter of the tasks do not say that they are durable. */
function scriptedTask(random: Random, id: string, script: readonly Instruction[]): TaskDefinition {
  const simulate = { minDurationMs: 0, effect: false };
  return {
    ...task(id, { schedule: { kind: 'now' }, maxAttempts: 10, timeoutMs: LIMITS.timeoutMs, simulate }),
    executor: { kind: 'function', name: SCRIPTED_FUNCTION, input: script },
    ...(!oneIn(random, 4) && { durable: true }),
  };
}

function drawScript(random: Random, id: string, isTop: boolean): readonly Instruction[] {
  const step = (): Instruction => ({ op: 'step', ms: pick(random, [0, 20, 300, 800]) });
  const sleep = (): Instruction => ({ op: 'sleep', ms: random.between(0, 1_200) });
  const receive = (): Instruction =>
    oneIn(random, 3)
      ? { op: 'receive', timeoutMs: random.between(0, 800) }
      : { op: 'receive', holdsSlot: oneIn(random, 4) };
  const call = (): Instruction => ({
    op: 'call',
    task: oneIn(random, 2)
      ? task(`${id}-plain`, { schedule: { kind: 'now' } })
      : scriptedTask(random, `${id}-child`, drawScript(random, id, false)),
  });
  const kinds = isTop ? [step, step, step, sleep, receive, receive, call] : [step, step, sleep];
  const script = Array.from({ length: random.between(2, isTop ? 7 : 3) }, () => pick(random, kinds)());
  for (const op of isTop ? (['pause', 'continue', 'fail'] as const) : (['fail'] as const)) {
    if (oneIn(random, 5)) script.splice(random.between(1, script.length), 0, { op });
  }
  return script;
}

const understood = combineMessages(
  'durable-client',
  messages('durable-client', {
    'submit-task': { submissionId: t.string, task: t.plain },
    request: { executionId: t.string, request: t.plain },
  }),
  schedulerAnswers,
);
type ClientMessage = MessageOf<typeof understood>;
type ClientContext = Context<ClientMessage>;
type Request = Extract<ClientMessage, { type: 'request' }>;

const TIMEOUT_MS = 700;

function send(context: ClientContext, members: readonly string[], message: Request): void {
  const request = message.request as SchedulerRequest;
  if (request.type === 'cancel' || 'signal' in request)
    context.observe({ type: 'message-sent', executionId: message.executionId } satisfies MessageObservation);
  const member = addressOf<SchedulerRequest>(pick(context.random('member'), members), SCHEDULER_ACTOR);
  context.ask(member, request, { timeoutMs: TIMEOUT_MS, tag: message });
}

function retry(context: ClientContext, tag = context.answerTag): void {
  context.setTimer(context.uniqueId(), context.random('pause').between(100, 400), tag as Request);
}

function confirm(context: ClientContext, _state: unknown, { executionId }: { readonly executionId: string }): void {
  const request = (context.answerTag as Request).request as SchedulerRequest;
  if (!('signal' in request) || request.signal === undefined) return;
  const signal = request.signal.value as string;
  context.observe({ type: 'signal-accepted', executionId, signal } satisfies MessageObservation);
}

const client = actor(understood, {
  init: (members: readonly string[]) => ({ members }),
  on: {
    'submit-task': (context, { members }, { submissionId, task: definition }) =>
      send(context, members, {
        type: 'request',
        executionId: '',
        request: { type: 'submit', submissionId, task: definition },
      }),
    request: (context, { members }, message) => send(context, members, message),
    accepted: confirm,
    signalled: confirm,
    'not-signalled': (context, _state, { code }) => (code === 'ended' ? undefined : retry(context)),
    cancelled: () => undefined,
    'not-cancelled': () => undefined,
    rejected: (context) => retry(context),
    'scheduler-failed': (context) => retry(context),
  },
  signals: { askTimedOut: (context, _state, { tag }) => retry(context, tag) },
});

/** A client that repeats each request, at random members, until the cluster has confirmed it. */
export function durableClient(members: readonly string[]): ActorSpec {
  return { name: 'client', definition: client, params: members };
}
