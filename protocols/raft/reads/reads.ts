import type { NodeId } from '../../../runtime/actor/address.js';
import type { ReplyTo } from '../../../runtime/actor/context.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { mayForward, refusalOfUnknown } from '../identity/identity.js';
import { hasCommittedInTerm } from '../replication/commit.js';
import { runQuery } from '../machine-calls.js';
import type { RaftMessageOf } from '../messages.js';
import { isQuorum } from '../configuration/configuration.js';
import { heartbeatToAll } from '../replication/sending.js';
import { extendLease, holdsLease, recordRoundSent } from './lease.js';
import { memberAddress, sendingMember, type RaftTurn, type WaitingRead } from '../state.js';

/**
 * Linearizable reads without log entries (§8; thesis, §6.4, ReadIndex). The leader records its commit index and
 * confirms its leadership with a round of heartbeats. The member that received the read serves the read once it has
 * applied the log up to that index.
 *
 * One heartbeat round is in flight at a time, and reads that arrive meanwhile share the next round. Every append
 * carries the round number, so the next heartbeat replaces a lost one.
 */
export function onRead(turn: RaftTurn, message: RaftMessageOf<'read'>): void {
  const { context, state } = turn;
  const read: WaitingRead = { replyTo: context.replyTo(), query: message.query };
  if (state.role === 'leader') return queueRead(turn, read);
  if (!mayForward(state.identity)) {
    return context.answer(read.replyTo, { type: 'read-failed', error: 'unavailable', ...refusalOfUnknown(state.self) });
  }
  if (state.leader === '') return failRead(turn, read, `${state.self} knows no leader`);
  if (state.forwardedCount >= state.parameters.maxWaiting)
    return failRead(turn, read, `${state.self} has too many forwarded requests in flight`);
  state.forwardedCount++;
  context.ask(
    memberAddress(state, state.leader),
    { type: 'read-index' },
    {
      timeoutMs: state.parameters.forwardTimeoutMs,
      tag: { kind: 'read', replyTo: read.replyTo, query: message.query },
    },
  );
}

export function onReadIndex(turn: RaftTurn): void {
  const { context, state } = turn;
  if (sendingMember(context, state) === '') return;
  const read: WaitingRead = { replyTo: context.replyTo() };
  if (state.role === 'leader') queueRead(turn, read);
  else failRead(turn, read, `${state.self} is not the leader`);
}

/** Handles the leader's read index for a forwarded read. */
export function onReadIndexConfirmed(turn: RaftTurn, message: RaftMessageOf<'read-index-confirmed'>): void {
  const { context, state } = turn;
  const tag = context.answerTag as { readonly replyTo: ReplyTo; readonly query: Plain } | null;
  if (tag === null) return;
  state.forwardedCount--;
  answerWhenApplied(turn, { replyTo: tag.replyTo, query: tag.query }, message.index);
}

function queueRead(turn: RaftTurn, read: WaitingRead): void {
  const { state } = turn;
  const { reads } = state;
  if (holdsLease(turn)) return answerWhenApplied(turn, read, state.commit);
  if (reads.queued.length >= state.parameters.maxWaiting)
    return failRead(turn, read, `${state.self} has too many reads waiting`);
  reads.queued.push(read);
  startRound(turn);
}

/**
 * Starts a heartbeat round to confirm the queued reads, unless a round is in flight or the leader has not committed an
 * entry in its term (§8).
 */
export function startRound(turn: RaftTurn): void {
  const { state } = turn;
  const { reads } = state;
  if (reads.confirming.length > 0 || reads.queued.length === 0 || !hasCommittedInTerm(state)) return;
  reads.confirming = reads.queued;
  reads.queued = [];
  reads.confirmingIndex = state.commit;
  reads.round++;
  reads.confirmingRound = reads.round;
  recordRoundSent(turn);
  heartbeatToAll(turn);
  confirmRound(turn);
}

/**
 * Confirms the reads that are waiting for the current heartbeat round, if a majority (including the leader) has
 * acknowledged that round.
 */
export function confirmRound(turn: RaftTurn): void {
  const { state } = turn;
  const { reads } = state;
  extendLease(turn);
  if (reads.confirming.length === 0) return;
  const hasAnswered = (node: NodeId): boolean =>
    node === state.self || (state.progress.get(node)?.round ?? 0) >= reads.confirmingRound;
  if (!isQuorum(state.configuration, hasAnswered)) return;
  const confirmed = reads.confirming;
  reads.confirming = [];
  for (const read of confirmed) answerWhenApplied(turn, read, reads.confirmingIndex);
  startRound(turn);
}

function answerWhenApplied(turn: RaftTurn, read: WaitingRead, index: number): void {
  const { context, state } = turn;
  if (read.query === undefined) return context.answer(read.replyTo, { type: 'read-index-confirmed', index });
  if (state.applied >= index) return answerRead(turn, read);
  const { awaitingApply } = state.reads;
  if (awaitingApply.length >= state.parameters.maxWaiting) return failRead(turn, read, `${state.self} lags behind`);
  awaitingApply.push({ index, read });
}

/** Serves the reads whose index has now been applied. */
export function answerAppliedReads(turn: RaftTurn): void {
  const { state } = turn;
  const { awaitingApply } = state.reads;
  if (awaitingApply.length === 0) return;
  const still = awaitingApply.filter(({ index, read }) => {
    if (state.applied < index) return true;
    answerRead(turn, read);
    return false;
  });
  awaitingApply.splice(0, awaitingApply.length, ...still);
}

function answerRead(turn: RaftTurn, read: WaitingRead): void {
  const { context, state } = turn;
  const result = runQuery(turn, read.query ?? null);
  if (result.ok) context.answer(read.replyTo, { type: 'read-done', index: state.applied, result: result.value });
  else context.answer(read.replyTo, { type: 'read-failed', error: 'invalid', detail: result.reason });
}

function failRead({ context }: RaftTurn, read: WaitingRead, detail: string): void {
  context.answer(read.replyTo, { type: 'read-failed', error: 'unavailable', detail });
}

/** Fails all unconfirmed reads when the leader steps down. */
export function failReads(turn: RaftTurn, detail: string): void {
  const { reads } = turn.state;
  for (const read of reads.confirming) failRead(turn, read, detail);
  for (const read of reads.queued) failRead(turn, read, detail);
  reads.confirming = [];
  reads.queued = [];
}
