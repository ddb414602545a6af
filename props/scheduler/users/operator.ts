import { actor, type Actor } from '../../../runtime/actor.js';
import { addressOf } from '../../../runtime/address.js';
import type { Context } from '../../../runtime/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema.js';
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
    operate: { member: t.string, request: t.plain, askedMs: t.int },
    backfill: { member: t.string, taskId: t.string, agoMs: t.int, spanMs: t.int, askedMs: t.int },
  }),
  schedulerAnswers,
);
type OperatorMessage = MessageOf<typeof understood>;

type Span = { readonly taskId: string; readonly agoMs: number; readonly spanMs: number };
/** `askedMs` is true time. */
type Asked = { readonly request: SchedulerRequest; readonly askedMs: number };
export type OperatorObservation =
  | (Asked & { readonly type: 'operator-answered'; readonly answer: SchedulerAnswer })
  | { readonly type: 'backfill-asked'; readonly taskId: string; readonly afterMs: number; readonly endMs: number };

const TIMEOUT_MS = 3_000;

/** Asks a member once about versions, services or schedules, and tells the answer where it was served. */
export const operator: Actor<null, OperatorMessage, null> = actor(understood, {
  init: () => null,
  on: {
    operate: (context, _state, { member, request, askedMs }) =>
      ask(context, member, { request: request as SchedulerRequest, askedMs }),
    backfill(context, _state, { member, taskId, agoMs, spanMs, askedMs }) {
      const endMs = Math.floor(context.wallMs()) - agoMs;
      const span = { taskId, afterMs: endMs - spanMs, endMs };
      context.observe({ type: 'backfill-asked', ...span } satisfies OperatorObservation);
      ask(context, member, { request: { type: 'backfill-schedule', ...span }, askedMs });
    },
    'schedule-changed': tell,
    'backfill-begun': tell,
    'no-schedule': tell,
    accepted: tell,
    'version-changed': tell,
    'instance-registered': tell,
    'instance-deregistered': tell,
    'instance-chosen': tell,
    instances: tell,
    rejected: tell,
    'scheduler-failed': () => undefined,
  },
  signals: { askTimedOut: () => undefined },
});

function ask(context: Context<OperatorMessage>, member: string, asked: Asked): void {
  context.ask(addressOf(member, SCHEDULER_ACTOR), asked.request, { timeoutMs: TIMEOUT_MS, tag: asked });
}

function tell(context: Context<OperatorMessage>, _state: null, answer: SchedulerAnswer): void {
  const asked = context.answerTag as Asked | null;
  if (asked !== null) context.observe({ type: 'operator-answered', ...asked, answer } satisfies OperatorObservation);
}

/** Lets the operator of the first client ask the member of this number. */
export function operation(atMs: number, member: number, request: SchedulerRequest): WorkItem {
  return {
    atMs,
    to: `c1/${OPERATOR_ACTOR}`,
    message: { type: 'operate', member: `n${member}`, request, askedMs: atMs },
  };
}

/** The same by the member's own operator, as a program in its process asks: no network is between that could repeat it. */
export function localOperation(atMs: number, member: number, request: SchedulerRequest): WorkItem {
  return { ...operation(atMs, member, request), to: `n${member}/${OPERATOR_ACTOR}` };
}

/** Lets the operator of the first client ask for a backfill of a span that ends `agoMs` before that moment. */
export function backfilling(atMs: number, member: number, span: Span): WorkItem {
  return {
    atMs,
    to: `c1/${OPERATOR_ACTOR}`,
    message: { type: 'backfill', member: `n${member}`, ...span, askedMs: atMs },
  };
}

/** The programs of a scenario, with an operator in each that is named. */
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
