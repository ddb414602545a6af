import { actor, type Actor, type Handlers } from '../../runtime/actor/actor.js';
import { addressOf } from '../../runtime/actor/address.js';
import type { Context, ReplyTo } from '../../runtime/actor/context.js';
import type { Message } from '../../runtime/schema/data.js';
import { combineMessages, messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { SCHEDULER_ACTOR, schedulerAnswers } from '../../scheduler/index.js';
import { batchAnswers } from '../../scheduler/requests/index.js';

export const RELAY_ACTOR = 'relay';

const Requests = messages('relay', { relay: { request: t.plain } });
const Messages = combineMessages('relay', Requests, schedulerAnswers, batchAnswers);
type RelayMessage = MessageOf<typeof Messages>;
type RelayContext = Context<RelayMessage>;

/** `current` counts the workers that were abandoned. Modulo their number, it selects the worker to ask. */
type State = { readonly workers: readonly string[]; current: number };
/** A request in flight. It travels as the tag of the `ask`, so it comes back with the response or the timeout. */
type Pending = { readonly request: Message; readonly replyTo: ReplyTo; readonly tries: number };

const TIMEOUT_MS = 2_000;
/** After this many tries, the client's own timeout has passed. */
const TRIES_MAX = 10;

/** Forwards a worker's response to the client. `context.answers` is 0 for a message that answers no `ask`. */
const passOn = (context: RelayContext, _state: State, answer: Message): void => {
  if (context.answers !== 0) context.answer((context.answerTag as unknown as Pending).replyTo, answer);
};

/** Sends the requests of a client program to a worker. If that worker does not respond, it tries the next one. */
export const relay: Actor<State, RelayMessage, readonly string[]> = actor(Messages, {
  init: (workers: readonly string[]): State => ({ workers, current: 0 }),
  on: {
    ...(Object.fromEntries(
      [...schedulerAnswers.types, ...batchAnswers.types].map((type) => [type, passOn]),
    ) as Handlers<State, RelayMessage>),
    relay: (context, state, { request }) =>
      ask(context, state, { request: request as unknown as Message, replyTo: context.replyTo(), tries: 1 }),
  },
  signals: {
    askTimedOut(context, state, { to, tag }) {
      const pending = tag as unknown as Pending;
      // Several requests may time out on one worker. Only the first of them switches to the next worker.
      if (to === apiOf(state)) state.current++;
      if (pending.tries < TRIES_MAX) ask(context, state, { ...pending, tries: pending.tries + 1 });
    },
  },
});

function ask(context: RelayContext, state: State, pending: Pending): void {
  context.ask(apiOf(state), pending.request, { timeoutMs: TIMEOUT_MS, tag: pending as never });
}

function apiOf({ workers, current }: State): string {
  return addressOf(workers[current % workers.length]!, SCHEDULER_ACTOR);
}
