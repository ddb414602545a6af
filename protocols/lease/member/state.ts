import type { AnyAddress, NodeId } from '../../../runtime/actor/address.js';
import type { Context, ReplyTo } from '../../../runtime/actor/context.js';
import { combineMessages, messages, type MessageOf } from '../../../runtime/schema/schema.js';
import {
  coordinatorRequests,
  noSentTransactions,
  type KeyValue,
  type SentTransactions,
} from '../../coordinator/index.js';
import type { Change } from '../../store/index.js';
import { leaseRequests, type ElectionLeader } from '../client-messages.js';
import { storeAnswers, type StoreRequest, type WatchSpec } from '../messages.js';
import type { MemberOptions } from './options.js';

const memberTimers = messages('member-timer', {
  'keep-alive-due': {},
  'session-deadline': {},
  'session-again': {},
  'retry-due': {},
  'round-due': {},
});

export const memberMessages = combineMessages(
  'lease-member',
  coordinatorRequests,
  leaseRequests,
  storeAnswers,
  memberTimers,
);
export type MemberMessage = MessageOf<typeof memberMessages>;
export type MemberContext = Context<MemberMessage>;

/** The state of the member actor. None of it is durable; a restarted member starts a new session. */
export interface Member {
  readonly options: MemberOptions;
  readonly servers: Servers;
  readonly members: readonly NodeId[];
  /**
   * A name that is unique to this start of the member. It identifies the member to the store and is part of request
   * ids. Set in `start`.
   */
  name: string;
  /** The counter for ids of requests, watches and candidacies. */
  counter: number;
  /** The position that the store last reported. Null until it has reported one. */
  storePosition: number | null;
  /** Whether the member asks the store for its position. While it is `waiting` for the first reply, it holds its clients' requests. */
  probing: 'off' | 'waiting' | 'on';
  readonly sent: SentTransactions;
  /** In-flight requests, by id. */
  readonly pending: Map<string, Pending>;
  retryAtMs: number | undefined;
  session: MemberSession;
  readonly watches: Map<string, MemberWatch>;
  round: number;
  roundSentMs: number;
  readonly candidacies: Map<string, Candidacy>;
  /** The election observers, by serial number. */
  readonly observers: Map<number, ElectionObserver>;
  readonly membership: Membership;
}

/** The store's servers, and which of them this member uses. */
export interface Servers {
  readonly addresses: readonly AnyAddress[];
  /** The index of the presumed leader, which receives requests. */
  leading: number;
  /** When the presumed leader last responded to a request. */
  heardMs: number;
  /** The number of redirects since the last response. */
  hops: number;
  /**
   * The index of the server that serves this member's watches. `watchHeardMs` is when that server last acknowledged a
   * `store-watch` message.
   */
  watching: number;
  watchHeardMs: number;
  /** The actor that executes writes, if writes are not sent directly to a server. */
  readonly changesBy: AnyAddress | undefined;
}

export type MemberSession =
  | { readonly phase: 'none' }
  | { readonly phase: 'granting' }
  | {
      readonly phase: 'live';
      readonly leaseId: string;
      readonly ttlMs: number;
      /**
       * The lease is guaranteed to be valid until this time, on the local monotonic clock. The value never decreases.
       */
      deadlineMs: number;
      /** The send times of recent keep-alives, by attempt. */
      readonly sentMs: Map<number, number>;
      /** The revision at which the member key was last put under this lease, or 0 if not yet known. */
      registeredRevision: number;
    };
export type LiveSession = Extract<MemberSession, { phase: 'live' }>;

/** Describes what to do when the response to a request arrives. */
export type Continuation =
  | {
      readonly for: 'client';
      readonly verb: ClientVerb;
      readonly requestId: string;
      readonly replies: ReplyTo[];
      /** For a `proclaim` request: the election and the leader's token. */
      readonly won?: { readonly election: string; readonly token: number };
    }
  | { readonly for: 'session' | 'registration' | 'roll-call' | 'clean-up' }
  | { readonly for: 'entry' | 'check' | 'refresh'; readonly election: string; readonly serial: number }
  | { readonly for: 'observation'; readonly serial: number }
  | { readonly for: 'resignation'; readonly election: string; readonly replies: ReplyTo[] };
export type ClientVerb =
  | 'txn'
  | 'read'
  | 'lease-grant'
  | 'lease-keep-alive'
  | 'lease-revoke'
  | 'lease-time-to-live'
  | 'lease-list'
  | 'compact'
  | 'proclaim'
  | 'leader';

export interface Pending {
  readonly id: string;
  readonly request: StoreRequest;
  readonly continuation: Continuation;
  readonly firstSentMs: number;
  lastSentMs: number;
  nextSendMs: number;
  retryAfterMs: number;
  attempts: number;
  /** The store's position before the client's first attempt at this transaction. */
  after?: number | undefined;
  /** Set once a redirect has sent another copy, which does not count in `attempts`. */
  wasRedirected?: true;
  /** When the request times out, or undefined if it never does. */
  readonly giveUpMs: number | undefined;
}

/** A watch's filter, as sent to the store. */
export type WatchFilter = Pick<WatchSpec, 'prefix' | 'from' | 'end' | 'without' | 'previous'>;

export interface MemberWatch {
  readonly id: string;
  readonly filter: WatchFilter;
  /** Whether the client wants a progress notification whenever the watch advances without events. */
  readonly notifiesProgress: boolean;
  /** Whether the client has requested a single progress notification. */
  isProgressWanted: boolean;
  /** The `nextRevision` at the last progress notification. */
  reportedRevision: number;
  readonly owner:
    | { readonly for: 'client'; readonly client: AnyAddress; readonly watchId: string; readonly reply: ReplyTo }
    | { readonly for: 'candidacy'; readonly election: string; readonly serial: number }
    | { readonly for: 'observation'; readonly serial: number }
    | { readonly for: 'membership' };
  /** The first revision not yet delivered. 0 until the store has resolved "from now on". */
  nextRevision: number;
  /** The index of the next expected event within revision `nextRevision`. */
  nextEvent: number;
  /** The events received so far for revision `nextRevision`. They are delivered once the revision is complete. */
  partial: Change | undefined;
  /** The position (`<revision>.<event index>`) in the last `store-watch-next` request, to avoid requesting it twice. */
  asked: string;
}

export interface Candidacy {
  readonly election: string;
  readonly client: AnyAddress;
  readonly candidate: string;
  /** True for a try-lock, which fails instead of waiting. */
  readonly isTry: boolean;
  /** Distinguishes this attempt from earlier ones in the same election. */
  serial: number;
  phase: 'waiting-for-session' | 'entering' | 'queued' | 'checking' | 'elected';
  key: string;
  leaseId: string;
  /** The create revision of the candidate's key, which is the fencing token. 0 until it is known. */
  token: number;
  /** The create revision of each candidate key, as seen by the watch. */
  queue: Map<string, number>;
  watchId: string;
}

export interface ElectionObserver {
  /** Identifies the observer. A client that restarts and observes again gets a different number. */
  readonly serial: number;
  readonly election: string;
  readonly client: AnyAddress;
  /** The candidates by key, as seen by the watch. */
  candidates: Map<string, KeyValue>;
  /** The last leader reported to the client. `reportedRevision` is the mod revision of that leader's key. */
  reported: ElectionLeader | undefined;
  reportedRevision: number;
  watchId: string;
}

export interface Membership {
  readonly listeners: Set<AnyAddress>;
  readonly asked: ReplyTo[];
  /** The nodes whose member key exists. Undefined before the first read. */
  alive: Set<NodeId> | undefined;
}

export function newMember(
  addresses: readonly AnyAddress[],
  members: readonly NodeId[],
  options: MemberOptions,
  changesBy?: AnyAddress,
): Member {
  return {
    options,
    servers: { addresses, leading: 0, heardMs: 0, hops: 0, watching: 0, watchHeardMs: 0, changesBy },
    members,
    name: '',
    counter: 0,
    storePosition: null,
    probing: 'off',
    sent: noSentTransactions(),
    pending: new Map(),
    retryAtMs: undefined,
    session: { phase: 'none' },
    watches: new Map(),
    round: 0,
    roundSentMs: 0,
    candidacies: new Map(),
    observers: new Map(),
    membership: { listeners: new Set(), asked: [], alive: undefined },
  };
}

/** Returns an id for one of the member's own requests. The numbers increase, as the store's deduplication requires. */
export function nextRequestId(member: Member): string {
  member.counter += 1;
  return `${member.name}.coordinator#${member.counter}`;
}

export function liveSession(member: Member): LiveSession | undefined {
  return member.session.phase === 'live' ? member.session : undefined;
}
