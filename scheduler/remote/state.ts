import { coordinatorAnswers, type KeyValue } from '../../protocols/coordinator/index.js';
import { newStoreClient, storeTimers, type StoreClient } from '../../protocols/recipes/client/client.js';
import { tagOf } from '../../protocols/recipes/client/tags.js';
import type { Context, ReplyTo } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import { combineMessages, messages, t, type Infer, type MessageOf } from '../../runtime/schema/schema.js';
import { timeUpdates, type KnowsTime } from '../clock/cluster-time-user.js';
import { OLDEST_VERSION } from '../model/cluster-versions.js';
import type { SchedulerOptions } from '../options.js';
import {
  workerResponses,
  type RefusalCode,
  type RemoteAttemptId,
  type RemoteResult,
  type StoredResult,
  type WorkerCommand,
  type WorkerResponse,
  type WorkerSettings,
} from '../remote-client/protocol.js';
import type { StoredHold } from '../store/cancellation-hold.js';
import type { AssignedAttempt, RunnerState } from '../worker/assigned/state.js';
import { sessionRequests } from './requests.js';

/** A session's record in the store. It is attached to the session's lease, and rewritten only by a resume. */
export const sessionRecordType = t.object({
  /** The name of the token that opened the session. */
  owner: t.string,
  namespace: t.optional(t.string),
  epoch: t.int,
  member: t.string,
  leaseMs: t.int,
});
export type SessionRecord = Infer<typeof sessionRecordType>;

/** Identifies a session on this member. A resume replaces all of a session's state, even on the same member. */
const sessionRefFields = { session: t.string, epoch: t.int };
export type SessionRef = { readonly session: string; readonly epoch: number };

const ownMessages = messages('sessions', {
  /** A timer of the session's `RunnerState`. */
  'worker-timer': { ...sessionRefFields, name: t.string, timer: t.plain },
  'poll-expired': sessionRefFields,
  'poll-overdue': sessionRefFields,
  'lookups-expired': { ...sessionRefFields, lookupsId: t.string },
  'renew-leases': {},
  probe: { probeId: t.string },
});

const messageSets = [
  sessionRequests,
  ownMessages,
  workerResponses,
  timeUpdates,
  storeTimers,
  coordinatorAnswers,
] as const;
export const sessionsMessages = combineMessages('sessions', ...messageSets);
export type SessionsMessage = MessageOf<typeof sessionsMessages>;
export type SessionsContext = Context<SessionsMessage>;

/** The token that a request carried, and where to send the response. */
export type Requester = { readonly replyTo: ReplyTo; readonly owner: string; readonly namespace?: string };

/** An `open` or `resume` request whose store transaction has not committed yet. */
export type Connecting = SessionRef & {
  readonly requester: Requester;
  readonly settings: WorkerSettings;
  readonly attempts: readonly RemoteAttemptId[];
  readonly hasHeartbeat?: boolean;
};

export type SessionsContinuation =
  | { readonly kind: 'read-session'; readonly connecting: Connecting }
  | {
      readonly kind: 'write-session';
      readonly connecting: Connecting;
      readonly record: SessionRecord;
      readonly leaseId: string;
    }
  | (SessionRef & { readonly kind: 'announce'; readonly capacity: Capacity })
  | (SessionRef & { readonly kind: 'read-outcome'; readonly lookupsId: string; readonly lookup: OutcomeLookup })
  | (SessionRef & { readonly kind: 'read-progress'; readonly executionId: string; readonly token: number });

/** The tag of an `ask` that is not from this actor's own store client. */
export type AskTag =
  | (SessionRef & { readonly for: 'worker'; readonly tag: Plain })
  | { readonly for: 'grant'; readonly connecting: Connecting; readonly leaseMs: number }
  | { readonly for: 'heartbeat'; readonly heartbeat: Heartbeat }
  | { readonly for: 'resume'; readonly resumeId: string }
  | { readonly for: 'forward'; readonly replyTo: ReplyTo; readonly member: string };
export const askTag = tagOf<AskTag>('for');

/** Times are monotonic. `dueMs` is when to ask the store again, or 0 if it has not been asked. */
export type Heartbeat = SessionRef & {
  readonly replyTo: ReplyTo;
  readonly leaseId: string;
  readonly leaseMs: number;
  readonly sinceMs: number;
  readonly dueMs: number;
};

/** The part of a worker's announcement that changes within an epoch. */
export type Capacity = { readonly slots: number; readonly prefetch: number };

export type OutcomeLookup = {
  readonly executionId: string;
  /** The error in the worker's result, or ''. */
  readonly error: string;
  /** Whether the result is a durable function's own cancellation. */
  readonly isCancellation: boolean;
  readonly tries: number;
  readonly place?: string;
};

export interface OutcomeLookups {
  readonly id: string;
  readonly runIds: ReadonlySet<string>;
  readonly unsent: OutcomeLookup[];
  /** 0 once the lookups have finished or timed out. */
  inFlight: number;
  readonly found: StoredResult[];
}

export interface PendingReport {
  readonly replyTo: ReplyTo;
  readonly attempts: readonly AssignedAttempt[];
  /** The outcomes of `attempts`, by fencing token. Null until the result is stored. */
  readonly stored: Map<number, StoredResult | null>;
  readonly lookups: OutcomeLookups | null;
}

/** The commands that the worker has not acknowledged. */
export interface Outbox {
  readonly commands: WorkerCommand[];
  /** The number of earlier commands, which the worker has acknowledged. */
  acknowledged: number;
  /** This many of `commands` have been in a response, so the worker may have received them. */
  sent: number;
  poll: ReplyTo | null;
}

export interface Session extends SessionRef {
  readonly record: SessionRecord;
  readonly leaseId: string;
  readonly key: string;
  readonly revision: number;
  /** When this member got the session (monotonic). */
  readonly sinceMs: number;
  /** The cluster version at the worker's latest request. */
  clusterVersion: number;
  readonly runner: RunnerState;
  /** The names of the timers that are set, so that they can be cancelled with the session. */
  readonly timers: Set<string>;
  /** The attempts that the worker held when it resumed. Null once the session has read its assignments. */
  inherited: readonly RemoteAttemptId[] | null;
  progressReads: number;
  /** The `open` or `resume` request, until it is answered. */
  connecting: ReplyTo | null;
  /** Whether that request has renewed the lease. */
  readonly isRenewed: boolean;
  readonly outbox: Outbox;
  readonly reports: PendingReport[];
  /** The inherited assignments of durable runs that wait for the cluster time. They have no attempts yet. */
  readonly deferredStarts: KeyValue[];
  /** The results that wait for the cluster time, by fencing token. Their attempts are still `running`. */
  readonly deferredResults: Map<number, RemoteResult>;
  /** The sequence number of each attempt's latest progress, by fencing token. */
  readonly progressSequences: Map<number, number>;
  /** Inherited attempts whose runs were already cancelled, by fencing token. */
  readonly holds: Map<number, StoredHold>;
  /** Null if the last write may have failed. */
  announced: Capacity | null;
  isAnnouncing: boolean;
  /** True while the worker has stopped polling. It then gets no work. */
  isAbsent: boolean;
  isRevoked: boolean;
  /** The `close` request, while the last writes are in flight. */
  closing: ReplyTo | null;
}

export interface SessionsState extends KnowsTime {
  readonly options: SchedulerOptions;
  readonly store: StoreClient<SessionsContinuation>;
  /** Decides which fields a command may have. `afterUpgrade` updates it. */
  readonly clusterVersion: number;
  /** Changes whenever this actor restarts. */
  incarnation: string;
  readonly sessions: Map<string, Session>;
  /** The ids of the sessions that wait for the watch cache of assignments. */
  readonly inheriting: Set<string>;
  /** The number of `open` and `resume` requests that wait for the store. */
  connecting: number;
  /** For each such `resume` with a heartbeat: whether the store has renewed the lease yet. See `resumeIdOf`. */
  readonly renewals: Map<string, boolean>;
  /** The heartbeats that have no response yet, by session id. */
  readonly heartbeats: Map<string, Heartbeat>;
  /** When their leases will next be renewed, together (monotonic). */
  renewMs: number;
}

export function newSessionsState(given: SchedulerOptions): SessionsState {
  // A timeout discards a slow response and repeats the request. With hundreds of sessions, that prolongs an overload.
  const options = { ...given, store: { ...given.store, askTimeoutMs: 2 * given.store.askTimeoutMs } };
  const store = newStoreClient<SessionsContinuation>(options.store);
  return {
    options,
    store,
    epochMs: null,
    clusterVersion: OLDEST_VERSION,
    incarnation: '',
    sessions: new Map(),
    inheriting: new Set(),
    connecting: 0,
    renewals: new Map(),
    heartbeats: new Map(),
    renewMs: Infinity,
  };
}

export const SESSIONS_MIRROR = 'sessions';

export function findSession({ sessions }: SessionsState, ref: SessionRef): Session | undefined {
  const session = sessions.get(ref.session);
  return session?.epoch === ref.epoch ? session : undefined;
}

export function refOf({ session, epoch }: SessionRef): SessionRef {
  return { session, epoch };
}

export function setSessionTimer(
  context: SessionsContext,
  session: Session,
  name: string,
  delayMs: number,
  message: SessionsMessage,
): void {
  session.timers.add(name);
  context.setTimer(`${session.session}/${name}`, delayMs, message);
}

export function cancelSessionTimer(context: SessionsContext, session: Session, name: string): void {
  if (session.timers.delete(name)) context.cancelTimer(`${session.session}/${name}`);
}

export function respond(context: SessionsContext, replyTo: ReplyTo, response: WorkerResponse): void {
  context.answer(replyTo, response);
}

export function refuse(context: SessionsContext, replyTo: ReplyTo, code: RefusalCode, message: string): void {
  respond(context, replyTo, { type: 'refused', code, message });
}
