import type { WorkInput } from '../model/executors/work.js';
import { newFailover, type Failover } from './failover.js';
import { SESSION_LIMITS } from './limits.js';
import type {
  RefusalCode,
  RemoteAttemptId,
  RemoteProgress,
  RemoteResult,
  SessionHandle,
  StoredResult,
  WorkerRequest,
  WorkerSettings,
} from './protocol.js';
import type { JournalCall, JournalReply } from '../model/durable/protocol.js';

export type RemoteWorkerEvent =
  /** A session was opened or resumed. */
  | ({ readonly type: 'connected' } & SessionHandle)
  /** A request failed, and the worker will reconnect. `address` is the index of the address that was used. */
  | { readonly type: 'disconnected'; readonly address: number; readonly code: RefusalCode; readonly message: string }
  | { readonly type: 'stored'; readonly results: readonly StoredResult[] }
  /** With 0 slots: no attempt is running, every result is stored, and no further attempt will start. */
  | { readonly type: 'drained' }
  /** The last event after `closeWorker`. */
  | { readonly type: 'closed' };

/** The worker's effects. A method must not call back into the state machine before it returns. */
export interface RemoteWorkerPort {
  /** Monotonic time in milliseconds. */
  nowMs(): number;
  random(): number;
  /** Sends a request to the address with this index. Pass the response, or a refusal, to `receiveResponse`. */
  send(requestId: number, address: number, request: WorkerRequest): void;
  /** The worker has stopped waiting for this request. A response that arrives within a lease is still useful. */
  abandon(requestId: number): void;
  /** Calls `wakeWorker` after the delay. Replaces the previous timer. 0 means after the current event loop turn. */
  setTimer(delayMs: number): void;
  /** Starts an attempt. Pass its result to `finishWork`, and its progress to `reportProgress`. */
  startWork(workId: number, work: WorkInput): void;
  /** Signals an attempt to stop. Its result is still wanted. */
  abortWork(workId: number): void;
  /** Stops an attempt. Its result is no longer wanted. */
  cancelWork(workId: number, reason: string): void;
  /** Delivers the reply to a `callJournal`. Only a worker with durable functions needs it. */
  journalReplied?(workId: number, reply: JournalReply): void;
  emit(event: RemoteWorkerEvent): void;
}

export interface RemoteWorkerOptions extends WorkerSettings {
  /** The start of the session id: up to 48 letters, digits, `.`, `_` and `-`. */
  readonly name: string;
  /** The number of addresses at which the cluster can be reached. */
  readonly addresses: number;
  /** Default 15,000. */
  readonly leaseMs?: number;
}

/** An attempt, from its start until a member has acknowledged its result. */
export interface HeldAttempt {
  readonly id: RemoteAttemptId;
  readonly workId: number;
  readonly timeoutAtMs: number;
  result: RemoteResult | null;
  progress: RemoteProgress | null;
  /** The keys of the attempt's entries in `RemoteWorker.calls`. */
  callKeys?: Set<string>;
  /** How many times a proxy has refused the attempt's result or call for its size. */
  tooLargeCount?: number;
}

export interface PendingRequest {
  readonly type: WorkerRequest['type'];
  readonly sentMs: number;
  deadlineMs: number;
  /** For a report: the attempts whose results it carries. */
  readonly workIds: readonly number[];
  /** For a report: the number of results and progress values. */
  readonly items: number;
  readonly calls?: readonly JournalCall[];
}

/** The state of a remote worker. It holds only data, so an actor can keep it. Times are monotonic. */
export interface RemoteWorker {
  readonly name: string;
  readonly leaseMs: number;
  readonly failover: Failover;
  settings: WorkerSettings;
  /** True if the settings have changed since they were last sent. */
  hasNewSettings: boolean;
  /** '' until a session has been opened, and after it has ended. */
  session: string;
  epoch: number;
  /** Null while the worker is not connected. */
  handle: SessionHandle | null;
  /** When the last acknowledged heartbeat was sent. -Infinity if the lease has expired. */
  confirmedMs: number;
  /** When to send the next heartbeat, or to connect. */
  nextMs: number;
  cursor: number;
  /** By work id. */
  readonly attempts: Map<number, HeldAttempt>;
  /** The work ids of the attempts whose result or progress has to be sent. */
  readonly unsent: Set<number>;
  /** The calls of durable attempts that have no reply yet, by `callKey`. */
  readonly calls: Map<string, { readonly workId: number; readonly call: JournalCall }>;
  readonly unsentCalls: Set<string>;
  /** Limits the results or calls in a request. It is 1 while the worker looks for one that the member refuses. */
  resultsMax: number;
  readonly pending: Map<number, PendingRequest>;
  /** The requests for the lease that the worker has stopped waiting for. See `slow-cluster.ts`. */
  readonly abandoned: Map<number, { readonly session: string; readonly sentMs: number }>;
  /** How long such requests have recently taken. */
  latencyMs: number;
  lastId: number;
  /** When the timer fires. */
  timerMs: number;
  phase: 'working' | 'drained' | 'closing' | 'closed';
}

/** Creates a worker. Call `wakeWorker` to connect it. `random` is in [0, 1). */
export function newRemoteWorker(options: RemoteWorkerOptions, random: number): RemoteWorker {
  const { name, addresses, slots, offer, leaseMs = SESSION_LIMITS.leaseMsDefault } = options;
  return {
    name,
    leaseMs,
    failover: newFailover(addresses, random),
    settings: { slots, offer },
    hasNewSettings: false,
    session: '',
    epoch: 0,
    handle: null,
    confirmedMs: -Infinity,
    nextMs: -Infinity,
    cursor: 0,
    attempts: new Map(),
    unsent: new Set(),
    calls: new Map(),
    unsentCalls: new Set(),
    resultsMax: SESSION_LIMITS.batchItems,
    pending: new Map(),
    abandoned: new Map(),
    latencyMs: 0,
    lastId: 0,
    timerMs: Infinity,
    phase: 'working',
  };
}
