import { addressOf, type Address, type NodeId } from '../../runtime/actor/address.js';
import { RAFT_ACTOR, type RaftMessage } from '../raft/index.js';
import type { StoreEntry } from '../store/index.js';
import type { Lessor, LessorContext } from './lessor.js';
import type { StoreQuery } from './machine.js';

export function raftAddress({ node }: { readonly node: NodeId }): Address<RaftMessage> {
  return addressOf<RaftMessage>(node, RAFT_ACTOR);
}

/**
 * Proposes an entry, deduplicated by `requestId`. A follower normally forwards the proposal to the leader. With
 * `direct`, the proposal fails on a follower instead. Use `direct` for entries that are based on this node's lease
 * deadlines, because another leader tracks its own deadlines.
 */
export function propose(
  context: LessorContext,
  { options }: Lessor,
  requestId: string,
  entry: StoreEntry,
  continuation: object,
  { direct, after }: { readonly direct: boolean; readonly after?: number | undefined },
): void {
  context.ask(
    raftAddress(context),
    { type: 'propose', requestId, command: entry, direct, ...(after !== undefined && { after }) },
    { timeoutMs: options.raftTimeoutMs, tag: continuation },
  );
}

/** Runs a linearizable query on the local replica. */
export function query(context: LessorContext, { options }: Lessor, question: StoreQuery, continuation: object): void {
  context.ask(
    raftAddress(context),
    { type: 'read', query: question },
    { timeoutMs: options.raftTimeoutMs, tag: continuation },
  );
}
