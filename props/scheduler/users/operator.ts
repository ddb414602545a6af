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
import type { WorkItem } from '../../../sim/setup.js';

export const OPERATOR_ACTOR = 'operator';

const understood = combineMessages(
  'operator',
  messages('operator', { operate: { member: t.string, request: t.plain, askedMs: t.int } }),
  schedulerAnswers,
);
type OperatorMessage = MessageOf<typeof understood>;

type Asked = { readonly request: SchedulerRequest; readonly askedMs: number };
/** `askedMs` is true time. */
export type OperatorObservation = Asked & { readonly type: 'operator-answered'; readonly answer: SchedulerAnswer };

const TIMEOUT_MS = 3_000;

/** Asks a member once about versions or services, and tells the answer where it was served. */
export const operator: Actor<null, OperatorMessage, null> = actor(understood, {
  init: () => null,
  on: {
    operate(context, _state, { member, request, askedMs }) {
      context.ask(addressOf(member, SCHEDULER_ACTOR), request as SchedulerRequest, {
        timeoutMs: TIMEOUT_MS,
        tag: { request, askedMs },
      });
    },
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
