import { coordinatorAnswers, type Compare } from '../../../protocols/coordinator/index.js';
import {
  newStoreClient,
  storeTimers,
  type StoreClient,
  type Transaction,
} from '../../../protocols/recipes/client/client.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { timeUpdates } from '../../clock/cluster-time-user.js';
import type { Offer } from '../../model/routing/offer.js';
import { DEFAULT_LEASE_MS } from '../../model/fields.js';
import { runnerRequests, type Delays } from '../../model/worker-messages.js';
import type { SchedulerOptions } from '../../options.js';
import type { EndedAttempt } from '../../dispatcher/reservation/protocol.js';
import type { StoredHold } from '../../store/cancellation-hold.js';
import type { StoredPlaced } from '../../store/places.js';
import { leaseTimers, type WorkerLease } from '../attempt/leases.js';
import type { ReportContinuation } from '../attempt/machine.js';
import {
  newBaseState,
  type Attempt,
  type AttemptId,
  type BaseWorkerState,
  type MachineContext,
} from '../attempt/state.js';
import type { AnyAddress } from '../../../runtime/actor/address.js';
import type { JournalCallOf, JournalReply } from '../../model/durable/protocol.js';
import type { StoredValue } from '../../model/values/value-types.js';

const runnerTimers = messages('runner', {
  'end-overdue': {},
  'poll-inboxes': {},
  'prefetched-due': {},
  'review-attempts': {},
  'review-depth': {},
  'tell-ended': {},
  'write-progress': { executionId: t.string, token: t.int },
});

const messageSets = [runnerRequests, runnerTimers, leaseTimers, timeUpdates, storeTimers, coordinatorAnswers] as const;
export const runnerMessages = combineMessages('runner', ...messageSets);
export type RunnerMessage = MessageOf<typeof runnerMessages>;
export type RunnerContext = MachineContext<RunnerMessage>;

export type ReleaseContinuation = {
  readonly kind: 'release';
  readonly hold: StoredHold;
  readonly isStillRunning: boolean;
};
export type ProgressContinuation = AttemptId & {
  readonly kind: 'progress';
  readonly attempt: number;
  readonly sequence: number;
};
export type AnnounceContinuation = {
  readonly kind: 'announce';
  readonly leaseId: string;
  readonly slots: number;
  readonly prefetch: number;
  readonly offer: Offer;
};
export type JournalContinuation = { readonly kind: 'journal' } & (
  | { readonly step: 'journal'; readonly call: JournalCallOf<'append' | 'read'> }
  | { readonly step: 'probe'; readonly calls: readonly JournalCallOf<'inbox'>[] }
  | { readonly step: 'inbox'; readonly call: JournalCallOf<'inbox'>; readonly upTo?: number }
);
export type CheckpointContinuation = AttemptId & { readonly kind: 'checkpoint'; readonly rejoins: number };
export type RunnerContinuation =
  | JournalContinuation
  | ReportContinuation
  | ReleaseContinuation
  | ProgressContinuation
  | AnnounceContinuation
  | CheckpointContinuation;

/** What a durable attempt has read from its journal and added to the store, as the store counts bytes. */
export interface Growth {
  readBytes: number;
  recordBytes: number;
  childBytes: number;
  /** The records from this index up to `recordCount` have been counted. */
  countedFrom?: number;
  recordCount: number;
  /** The function has stopped, and the run only winds down. */
  isStopping: boolean;
  /** The size of the journal when this attempt last took a signal out of the inbox. */
  bytesBeforeSignal?: number;
}

export interface AssignedAttempt extends Attempt {
  readonly key: string;
  readonly assignment: StoredPlaced;
  /** The run's detached input, from when it was read until the attempt starts. */
  input?: StoredValue | undefined;
  /** Set if the run was cancelled. The attempt then deletes this placeholder when it ends, and writes no result. */
  hold?: StoredHold;
  isWritingProgress?: boolean;
  /** The store revision in the response to the last progress write. */
  progressRevision?: number;
  /** For a durable run: the `inbox` call that has no reply yet. */
  inboxCall?: JournalCallOf<'inbox'> | undefined;
  growth?: Growth;
  /** For a durable run: the key that fences its appends. It is built once, because V8 must hash each new string. */
  openKey?: string;
  /** How often the worker has registered again since this assignment arrived. */
  rejoins?: number;
}

interface Prefetch {
  readonly depthMax: number;
  /** How many attempts the worker currently accepts in addition to its slots. */
  depth: number;
  /** The prefetched attempts, in order of arrival. An abandoned attempt stays until it reaches the front. */
  readonly queue: AssignedAttempt[];
  isTimerSet: boolean;
  /** The number of short attempts that have ended since the prefetch depth was last adjusted. */
  shortAttempts: number;
}

export interface RunnerState extends BaseWorkerState<AssignedAttempt> {
  readonly store: StoreClient<RunnerContinuation>;
  /**
   * Set for a remote worker. Its session keeps the lease and the registration. `guard` fails once the session has ended
   * or was resumed.
   */
  readonly remote?: { readonly name: string; readonly guard: Compare };
  /** How many attempts the worker runs concurrently. */
  slots: number;
  /** The labels, queues and task types that the worker last published, or null if it has not registered yet. */
  announcedOffer: Offer | null;
  /** The store revision of the worker's latest registration write. */
  announcedRevision: number;
  /** The revision at which the worker last registered again after losing its lease, or 0. */
  rejoinedRevision: number;
  /** The peak number of attempts since the last `tell-load`. */
  busySlots: number;
  delays: Delays;
  /** The TTL of the worker's lease. It is the shortest `leaseMs` among the tasks assigned to this worker so far. */
  ttlMs: number;
  /** When assignments lowered `ttlMs` (monotonic), and how much time the previous lease had left on each occasion. */
  shortenings?: readonly { readonly atMs: number; readonly oldLeaseLeftMs: number }[];
  /** When the worker sent its last successful lease renewal (monotonic). */
  confirmedMs: number;
  /** The monotonic time at which the leases were last checked. A long gap means that the process was stalled. */
  checkedMs: number;
  /** The id of the lease that the worker's registration is attached to. Empty if there is none. */
  announcedUnder: string;
  /** The leases that the stored registration may be attached to: the last confirmed one, then any used since. */
  readonly registrationLeases: WorkerLease[];
  /** The revision at which the draining worker announced zero slots. 0 until then. */
  closedRevision: number;
  readonly prefetch: Prefetch;
  /** How many durable runs in a row the dispatcher has admitted again, although this worker sees a full store. */
  outdatedRuns: number;
  /** Attempts that have just ended, for the next `work-ended` message to the dispatcher. */
  readonly ended: EndedAttempt[];
  /** The duration of the longest attempt in `ended`. */
  endedWorkMs: number;
  /** `replies` are not sent yet. `executor` is the sender of the last calls, and null for a remote worker. */
  readonly journal: { readonly replies: JournalReply[]; executor: AnyAddress | null; isPollSet: boolean };
}

/**
 * The lease TTL of a node without peers. It is long, so that a stall rarely lets the lease expire. This does not delay
 * crash recovery, because the restarted worker replaces its registration.
 */
const SOLE_LEASE_MS = 300_000;

export function newRunnerState(options: SchedulerOptions): RunnerState {
  const isSole = options.isSole === true;
  return {
    ...newBaseState(options),
    isSole,
    store: newStoreClient(options.store),
    slots: options.slots,
    announcedOffer: null,
    announcedRevision: 0,
    rejoinedRevision: 0,
    busySlots: 0,
    delays: { sinceDueMs: 0, sinceGivenMs: 0 },
    ttlMs: isSole ? SOLE_LEASE_MS : DEFAULT_LEASE_MS,
    confirmedMs: 0,
    checkedMs: 0,
    announcedUnder: '',
    registrationLeases: [],
    closedRevision: 0,
    outdatedRuns: 0,
    prefetch: { depthMax: options.prefetch ?? 0, depth: 0, queue: [], isTimerSet: false, shortAttempts: 0 },
    ended: [],
    endedWorkMs: 0,
    journal: { replies: [], executor: null, isPollSet: false },
  };
}

/** Every write for a remote worker must be fenced, because another member may have taken over its attempts. */
export function fenced({ remote }: RunnerState, transaction: Transaction): Transaction {
  return remote === undefined ? transaction : { ...transaction, compare: [...transaction.compare, remote.guard] };
}

export const WORK_MIRROR = 'work';
