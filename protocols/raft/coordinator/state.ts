import { addressOf, type Address, type NodeId } from '../../../runtime/actor/address.js';
import type { Context, ReplyTo } from '../../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import {
  coordinatorRequests,
  COORDINATOR_ACTOR,
  noSentTransactions,
  type CoordinatorAnswer,
  type SentTransactions,
} from '../../coordinator/index.js';
import {
  lessorTimerFields,
  newLessor,
  type Lessor,
  type LessorOptions,
  type LessorContinuation,
} from '../../replicated-store/index.js';
import { emptyHub, type WatchHub } from '../../store/index.js';
import { raftAnswerFields } from '../messages.js';

/** Messages between coordinators, notifications from Raft, and timers. */
const internalMessages = messages('raft-coordinator', {
  ...raftAnswerFields,
  /** A keep-alive forwarded to the leader's coordinator, which alone tracks lease deadlines. Reply: `lease-keeping`. */
  'keep-lease': { leaseId: t.string },
  'lease-keeping': { leaseId: t.string, ttlMs: t.int, error: t.oneOf('', 'unavailable', 'lease-not-found') },
  /** From the leader's coordinator: the members that the leader can reach. */
  'member-view': { term: t.int, alive: t.array(t.string) },
  ...lessorTimerFields,
  'member-view-due': {},
  'sleep-due': {},
  'takeover-due': { election: t.string },
});
export const raftCoordinatorMessages = combineMessages('raft-coordinator', coordinatorRequests, internalMessages);
export type CoordinatorMessage = MessageOf<typeof raftCoordinatorMessages>;
export type CoordinatorMessageOf<T extends CoordinatorMessage['type']> = Extract<CoordinatorMessage, { type: T }>;

export type Client = Address<CoordinatorAnswer>;

export interface Candidate {
  readonly client: Client;
  readonly candidate: string;
}

export interface Election {
  /** The local candidates, in order of arrival, at most one per client. */
  readonly candidates: Candidate[];
  /** Set if a local candidate is the election's leader. */
  held: { readonly token: number; readonly client: Client; readonly byLeadership: boolean } | undefined;
  /** Whether a transaction to win the election is in flight. */
  isProposing: boolean;
  /** The mod revision of the election's key on this replica, or 0 if it does not exist. */
  modRevision: number;
  holder: NodeId;
}

/** The state of a coordinator. All of it is rebuilt after a restart. */
export interface CoordinatorState extends Lessor {
  readonly options: CoordinatorParameters;
  readonly hub: WatchHub;
  readonly watchers: Map<string, { readonly client: Client; readonly watchId: string }>;
  readonly elections: Map<string, Election>;
  /** The members that the leader of `viewTerm` can reach. Empty until a leader has reported that list. */
  alive: readonly NodeId[];
  viewTerm: number;
  readonly memberViewers: Set<Client>;
  /** Whether Raft runs with `sleepsWhenIdle` and leads a group without other members. */
  isSole: boolean;
  /** Whether the clients may stop polling. See `sleep.ts`. */
  maySleep: boolean;
  requestsSinceWake: number;
  readonly sent: SentTransactions;
}

export type CoordinatorParameters = LessorOptions & {
  readonly members: readonly NodeId[];
  /**
   * How long a follower waits before it takes over an abandoned election. The delay gives priority to a candidate on
   * the Raft leader's node.
   */
  readonly takeoverMs: number;
  /** Set by `startNode`. The coordinator then keeps a client's late retry of a transaction from applying twice. */
  readonly isDeployed?: boolean;
};

export function initialCoordinator(parameters: CoordinatorParameters): CoordinatorState {
  return {
    ...newLessor(parameters, {}),
    hub: emptyHub(),
    watchers: new Map(),
    elections: new Map(),
    alive: [],
    viewTerm: 0,
    memberViewers: new Set(),
    isSole: false,
    maySleep: false,
    requestsSinceWake: 0,
    sent: noSentTransactions(),
  };
}

/** The arguments of every handler. */
export interface CoordinatorTurn {
  readonly context: Context<CoordinatorMessage>;
  readonly state: CoordinatorState;
}

export function coordinatorAddress(node: NodeId): Address<CoordinatorMessage> {
  return addressOf<CoordinatorMessage>(node, COORDINATOR_ACTOR);
}

/**
 * Describes what to do when Raft responds to a request. The coordinator attaches it to the request and gets it back
 * with the response.
 */
export type Continuation =
  | LessorContinuation
  | { readonly for: 'txn' | 'lease-grant' | 'lease-revoke'; readonly replyTo: ReplyTo; readonly requestId: string }
  | { readonly for: 'read'; readonly replyTo: ReplyTo }
  | {
      readonly for: 'watch';
      readonly replyTo: ReplyTo;
      readonly client: string;
      readonly watchId: string;
      readonly prefix: string;
    }
  | { readonly for: 'keep-lease-elsewhere'; readonly replyTo: ReplyTo; readonly leaseId: string; readonly pin?: true }
  | { readonly for: 'campaign'; readonly election: string; readonly client: string }
  | { readonly for: 'resign'; readonly election: string; readonly replyTo: ReplyTo };
