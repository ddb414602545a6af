import { actor, type Actor } from '../../../runtime/actor/actor.js';
import { addressOf } from '../../../runtime/actor/address.js';
import { combineMessages, messages, type MessageOf } from '../../../runtime/schema/schema.js';
import {
  COORDINATOR_ACTOR,
  coordinatorAnswers,
  locksAnswers,
  type CoordinatorRequest,
  type HeldShard,
  type LocksRequest,
} from '../../../protocols/recipes/index.js';

export const LOCKS = 'locks';
export const LOCK_USER = 'lock-user';

const understood = combineMessages(LOCK_USER, messages(LOCK_USER, { work: {} }), locksAnswers, coordinatorAnswers);
type UserMessage = MessageOf<typeof understood>;

/** The outcomes of writes guarded by a shard lock. */
export type LockObservation =
  | { readonly type: 'shard-written'; readonly shard: number; readonly token: number; readonly revision: number }
  | { readonly type: 'shard-write-refused'; readonly shard: number; readonly token: number };

export interface LockUserState {
  held: readonly HeldShard[];
}

const WORK_EVERY_MS = 300;
const ASK_MS = 3000;
const KEYS = 20;

/**
 * Repeatedly picks a random key and looks up the shard lock for that key. If this member holds the lock, the actor
 * makes a write that is guarded by the lock.
 */
export const lockUser: Actor<LockUserState, UserMessage, null> = actor(understood, {
  init: (): LockUserState => ({ held: [] }),
  start(context) {
    context.send(addressOf(context.node, LOCKS), { type: 'locks-follow' } satisfies LocksRequest);
    context.setTimer('work', WORK_EVERY_MS, { type: 'work' });
  },
  on: {
    work(context) {
      const question: LocksRequest = { type: 'lock-of', key: `key-${context.random('work').between(1, KEYS)}` };
      context.ask(addressOf(context.node, LOCKS), question, { timeoutMs: ASK_MS });
      context.setTimer('work', WORK_EVERY_MS, { type: 'work' });
    },
    'locks-changed': (_context, state, { held }) => void (state.held = held),
    'lock-held'(context, _state, { shard, token, guard }) {
      const put = { kind: 'put', key: `guarded/${shard}`, value: token, leaseId: '' } as const;
      const requestId = context.uniqueId();
      const request: CoordinatorRequest = { type: 'txn', requestId, compare: [guard], then: [put], else: [] };
      context.ask(addressOf(context.node, COORDINATOR_ACTOR), request, { timeoutMs: ASK_MS, tag: { shard, token } });
    },
    'txn-done'(context, _state, { succeeded, revision }) {
      const tag = context.answerTag as { readonly shard: number; readonly token: number };
      if (succeeded) context.observe({ type: 'shard-written', ...tag, revision } satisfies LockObservation);
      else context.observe({ type: 'shard-write-refused', ...tag } satisfies LockObservation);
    },
  },
  signals: {
    // A lookup or write that timed out is not retried. The `work` timer starts the next one.
    askTimedOut() {},
  },
});
