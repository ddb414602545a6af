import { keepAlive, unpinLease, type KeepAliveReplies } from '../../replicated-store/index.js';
import { answerClient, failClient } from './replies.js';
import { pinWhileAsleep } from './sleep.js';
import { coordinatorAddress, type Continuation, type CoordinatorMessageOf, type CoordinatorTurn } from './state.js';

/** Forwards a keep-alive to the coordinator on the Raft leader. */
export function onLeaseKeepAlive(turn: CoordinatorTurn, message: CoordinatorMessageOf<'lease-keep-alive'>): void {
  const { context, state } = turn;
  const { leaseId, pin } = message;
  const replyTo = context.replyTo();
  if (state.leader === '') return failClient(turn, replyTo, '', 'unavailable', 'no leader is known');
  context.ask(
    coordinatorAddress(state.leader),
    { type: 'keep-lease', leaseId },
    {
      timeoutMs: state.options.raftTimeoutMs,
      tag: { for: 'keep-lease-elsewhere', replyTo, leaseId, ...(pin === true && { pin }) },
    },
  );
}

export function onKeepLease(
  { context, state }: CoordinatorTurn,
  { leaseId }: CoordinatorMessageOf<'keep-lease'>,
): void {
  unpinLease(context, state, leaseId);
  keepAlive(context, state, { replyTo: context.replyTo(), leaseId, attempt: 0 }, coordinatorAnswers);
}

/** Callbacks that respond to the coordinator that forwarded a keep-alive. */
export const coordinatorAnswers: KeepAliveReplies = Object.freeze({
  kept(context, { replyTo, leaseId }, ttlMs) {
    context.answer(replyTo, { type: 'lease-keeping', leaseId, ttlMs, error: '' });
  },
  gone(context, { replyTo, leaseId }) {
    context.answer(replyTo, { type: 'lease-keeping', leaseId, ttlMs: 0, error: 'lease-not-found' });
  },
  elsewhere(context, _lessor, { replyTo, leaseId }) {
    context.answer(replyTo, { type: 'lease-keeping', leaseId, ttlMs: 0, error: 'unavailable' });
  },
} satisfies KeepAliveReplies);

/** Relays the response from the leader's coordinator to the client. */
export function onLeaseKeeping(
  turn: CoordinatorTurn,
  { replyTo, pin }: Extract<Continuation, { for: 'keep-lease-elsewhere' }>,
  message: CoordinatorMessageOf<'lease-keeping'>,
): void {
  const { leaseId, ttlMs, error } = message;
  if (error !== '') return failClient(turn, replyTo, '', error, `lease ${leaseId} was not renewed`);
  const isPinned = pin === true && pinWhileAsleep(turn, leaseId);
  answerClient(turn, replyTo, { type: 'lease-kept', leaseId, ttlMs, ...(isPinned && { isPinned }) });
}
