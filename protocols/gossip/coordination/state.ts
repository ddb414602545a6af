import type { AnyAddress, NodeId } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { Plain } from '../../../runtime/schema/data.js';
import {
  noSentTransactions,
  type CoordinatorAnswer,
  type KeyValue,
  type SentTransactions,
  type WatchEvent,
} from '../../coordinator/index.js';
import { newDissemination } from '../dissemination.js';
import type { View } from '../membership/messages.js';
import { isLive as isIn, type Status } from '../membership/table.js';
import { gossipOptions, type GossipOptions } from '../options.js';
import { compareNames } from '../peers.js';
import type { Exchange } from '../registers/exchange-state.js';
import { forgetRemovedPeers, newFreshness } from '../registers/freshness.js';
import { restoreReplica, type Held } from '../registers/replica.js';
import type { GossipCoordinatorMessage } from './messages.js';

export type CoordinatorParams = {
  readonly node: NodeId;
  readonly members: readonly NodeId[];
  readonly options: GossipOptions;
  /** `startNode` sets it. The coordinator then refuses an actor's late retries. */
  readonly isDeployed?: boolean;
};

export interface Watch {
  readonly client: AnyAddress;
  readonly watchId: string;
  readonly prefix: string;
  /** The watch receives no events from earlier revisions. */
  readonly firstRevision: number;
}

/** A local actor that campaigns in an election. `token` is 0 until it wins. */
export interface LocalCandidate {
  readonly candidate: string;
  readonly client: AnyAddress;
  token: number;
}

export interface Revision {
  readonly revision: number;
  readonly events: readonly WatchEvent[];
}

export interface CoordinatorState extends Exchange {
  readonly node: NodeId;
  /** The local membership view. Initially all configured members are alive. */
  readonly statusOf: Map<NodeId, Status>;
  readonly memberWatchers: AnyAddress[];
  readonly watches: Map<string, Watch>;
  /** Recent revisions, oldest first, for watches that start in the past. */
  history: Revision[];
  /** Events up to and including this revision have been discarded. */
  compactedRevision: number;
  readonly stands: Map<string, LocalCandidate>;
  /** Responses by `requestId` since the last restart, oldest first, for deduplication. */
  readonly answered: Map<string, CoordinatorAnswer>;
  /** Transactions up to and including this revision may be missing from `answered`. */
  forgottenRevision: number;
  /** Only under `startNode`. */
  readonly sent?: SentTransactions;
}

export type CoordinatorContext = Context<GossipCoordinatorMessage>;

export function newCoordinator(params: CoordinatorParams, cells: ReadonlyMap<string, Plain>): CoordinatorState {
  const replica = restoreReplica(params.node, cells);
  const others = params.members.filter((member) => member !== params.node);
  return {
    node: params.node,
    options: gossipOptions(params.options),
    replica,
    news: newDissemination(),
    followed: new Map(),
    freshness: newFreshness(),
    deletedAtMs: new Map(),
    peers: { all: others, reachable: others },
    statusOf: new Map(params.members.map((member) => [member, 'alive'])),
    memberWatchers: [],
    watches: new Map(),
    history: [],
    compactedRevision: replica.revision,
    stands: new Map(),
    answered: new Map(),
    forgottenRevision: replica.revision,
    ...(params.isDeployed === true && { sent: noSentTransactions() }),
  };
}

/** Stores the member statuses that the membership actor has reported. */
export function adoptView(state: CoordinatorState, { members }: View): void {
  state.statusOf.clear();
  for (const { node, status } of members) state.statusOf.set(node, status);
  const others = members.filter(({ node }) => node !== state.node);
  state.peers.all = others.map(({ node }) => node);
  state.peers.reachable = others.filter(({ status }) => isIn(status)).map(({ node }) => node);
  forgetRemovedPeers(state);
}

/**
 * Whether a member is known and has neither left nor been declared dead. A suspected member counts as live, since it
 * may still refute the suspicion.
 */
export function isLive(state: CoordinatorState, node: NodeId): boolean {
  if (node === state.node) return true;
  const status = state.statusOf.get(node);
  return status !== undefined && isIn(status);
}

/** Returns the live member with the lowest name. That member is responsible for expiring the leases of dead members. */
export function lowestLiveMember(state: CoordinatorState): NodeId {
  const there = [...state.statusOf.keys()].filter((node) => isLive(state, node)).sort(compareNames);
  const lowest = there[0];
  assert(lowest !== undefined && lowest <= state.node, 'a member must be in its own view');
  return lowest;
}

export function keyValueOf({ register, createRevision, modRevision }: Held): KeyValue {
  const { key, value, changes, leaseId } = register;
  return { key, value, createRevision, modRevision, version: changes, leaseId };
}

export function notify(context: CoordinatorContext, client: AnyAddress, answer: CoordinatorAnswer): void {
  context.send(client, answer);
}

export function reply(context: CoordinatorContext, answer: CoordinatorAnswer): void {
  context.reply(answer);
}
