import type { ReplyTo } from '../../../runtime/actor/context.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { KeepAliveReplies } from '../../replicated-store/index.js';
import type { StoreAnswer } from '../messages.js';
import type { ReplicaObservation } from '../../../runtime/observations/replicated-lease.js';
import type { Continuation, ReplicaContext, ReplicaServer } from './state.js';

export function continuationOf(tag: Plain): Continuation | undefined {
  return (tag as Continuation | null) ?? undefined;
}

export function answer(context: Pick<ReplicaContext, 'answer'>, replyTo: ReplyTo, message: StoreAnswer): void {
  context.answer(replyTo, message);
}

/**
 * Redirects the caller to the leader. The leader's name is sent as '' if it is unknown, or if the last known leader is
 * this node.
 */
export function redirectToLeader(
  context: Pick<ReplicaContext, 'node' | 'answer'>,
  server: Pick<ReplicaServer, 'leader'>,
  replyTo: ReplyTo,
): void {
  const leader = server.leader === context.node ? '' : server.leader;
  answer(context, replyTo, { type: 'store-elsewhere', leader });
}

export const memberAnswers: KeepAliveReplies = Object.freeze({
  kept(context, { replyTo, leaseId, attempt }, ttlMs) {
    answer(context, replyTo, { type: 'store-kept', leaseId, attempt, ttlMs });
  },
  gone(context, { replyTo, leaseId, attempt }) {
    answer(context, replyTo, { type: 'store-lease-gone', leaseId, attempt });
  },
  elsewhere: (context, server, { replyTo }) => redirectToLeader(context, server, replyTo),
} satisfies KeepAliveReplies);

export function observe(context: ReplicaContext, observation: ReplicaObservation): void {
  context.observe(observation);
}
