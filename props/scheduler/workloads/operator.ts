import { actor, type Actor } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import {
  SCHEDULER_ACTOR,
  schedulerAnswers,
  type SchedulerAnswer,
  type SchedulerRequest,
} from '../../../scheduler/index.js';
import type { Scenario } from '../../../sim/index.js';
import type { Setup, WorkItem } from '../../../sim/setup.js';

const OPERATOR_ACTOR = 'operator';

const understood = combineMessages(
  'operator',
  messages('operator', {
    operate: { member: t.string, request: t.plain, askedMs: t.int, expected: t.optional(t.array(t.string)) },
    backfill: { member: t.string, taskId: t.string, agoMs: t.int, spanMs: t.int, askedMs: t.int },
  }),
  schedulerAnswers,
);
type OperatorMessage = MessageOf<typeof understood>;

type Span = { readonly taskId: string; readonly agoMs: number; readonly spanMs: number };
/**
 * A pending request. `askedMs` is in simulated time. `page` is 0 for the first request and increases with each request
 * for a further page.
 */
type Asked = {
  readonly member: string;
  readonly request: SchedulerRequest;
  readonly askedMs: number;
  readonly page: number;
};
export type OperatorObservation =
  | (Asked & { readonly type: 'operator-answered'; readonly answer: SchedulerAnswer })
  | { readonly type: 'backfill-asked'; readonly taskId: string; readonly afterMs: number; readonly endMs: number };

/** The request timeout. It exceeds the maximum wait of a long poll for service instances. */
const TIMEOUT_MS = 12_000;
const PAGES_MAX = 8;

/**
 * A test client that sends an API request to a member without retrying, fetches all pages of the response, and emits an
 * observation for each page.
 */
export const operator: Actor<null, OperatorMessage, null> = actor(understood, {
  init: () => null,
  on: {
    ...Object.fromEntries([...schedulerAnswers.types].map((type) => [type, report])),
    operate: (context, _state, { member, request, askedMs }) =>
      ask(context, { member, request: request as SchedulerRequest, askedMs, page: 0 }),
    backfill(context, _state, { member, taskId, agoMs, spanMs, askedMs }) {
      const endMs = Math.floor(context.wallMs()) - agoMs;
      const span = { taskId, afterMs: endMs - spanMs, endMs };
      context.observe({ type: 'backfill-asked', ...span } satisfies OperatorObservation);
      ask(context, { member, request: { type: 'backfill-schedule', ...span, fresh: true }, askedMs, page: 0 });
    },
  },
  signals: { askTimedOut: () => undefined },
});

function ask(context: Context<OperatorMessage>, asked: Asked, request = asked.request): void {
  context.ask(addressOf(asked.member, SCHEDULER_ACTOR), request, { timeoutMs: TIMEOUT_MS, tag: asked });
}

function report(context: Context<OperatorMessage>, _state: null, answer: SchedulerAnswer): void {
  const asked = context.answerTag as Asked | null;
  if (asked === null) return;
  context.observe({ type: 'operator-answered', ...asked, answer } satisfies OperatorObservation);
  const next = nextRequest(asked.request, answer);
  if (next !== undefined && asked.page + 1 < PAGES_MAX) ask(context, { ...asked, page: asked.page + 1 }, next);
}

/**
 * Returns the follow-up to a request, or undefined if there is none. Usually this is the request for the next page. For
 * a long poll of service instances (a request with `unlike`), it is the next poll.
 */
function nextRequest(request: SchedulerRequest, answer: SchedulerAnswer): SchedulerRequest | undefined {
  if (request.type === 'instances' && answer.type === 'instances') {
    return request.unlike === undefined ? undefined : { ...request, unlike: answer.digest };
  }
  if (!('next' in answer)) return undefined;
  return { ...request, [answer.type === 'listed' ? 'before' : 'after']: answer.next };
}

/** Makes the first client's operator send a request to the given member. */
export function operation(atMs: number, member: number, request: SchedulerRequest): WorkItem {
  return {
    atMs,
    to: `c1/${OPERATOR_ACTOR}`,
    message: { type: 'operate', member: `n${member}`, request, askedMs: atMs },
  };
}

/**
 * Like `operation`, but uses the member's local operator, so that the network cannot duplicate the request.
 * @param expected The acceptable response types, in addition to `scheduler-failed`. Default: any.
 */
export function localOperation(
  atMs: number,
  member: number,
  request: SchedulerRequest,
  expected?: readonly SchedulerAnswer['type'][],
): WorkItem {
  const { message } = operation(atMs, member, request);
  return { atMs, to: `n${member}/${OPERATOR_ACTOR}`, message: { ...message, ...(expected && { expected }) } };
}

/** Makes the first client's operator request a backfill of a span that ends `agoMs` before the request. */
export function backfilling(atMs: number, member: number, span: Span): WorkItem {
  return {
    atMs,
    to: `c1/${OPERATOR_ACTOR}`,
    message: { type: 'backfill', member: `n${member}`, ...span, askedMs: atMs },
  };
}

/** Returns a scenario's node programs, with the `operator` actor added to each program in `names`. */
export function withOperator({ programs }: Scenario, names: readonly string[] = ['client']): Scenario['programs'] {
  const operated = names.map((name): [string, Scenario['programs'][string]] => [
    name,
    (node, params) => [...programs[name]!(node, params), { name: OPERATOR_ACTOR, definition: operator, params: null }],
  ]);
  return { ...programs, ...Object.fromEntries(operated) };
}

export function withItems(setup: Setup, items: readonly WorkItem[]): Setup {
  return { ...setup, workload: [...setup.workload, ...items].sort((left, right) => left.atMs - right.atMs) };
}
