import type { Context } from '../../runtime/actor/context.js';
import { combineMessages, messages, t, type MessageOf, type MessageSet } from '../../runtime/schema/schema.js';
import { coordinatorAnswers } from '../../protocols/coordinator/index.js';
import { storeTimers, type Part, type StoreClient } from '../../protocols/recipes/client/client.js';
import { timeUpdates, type KnowsTime } from '../clock/cluster-time-user.js';
import type { SlotLine } from '../dispatcher/reservation/api-side.js';
import { slotAnswers } from '../dispatcher/reservation/protocol.js';
import type { SchedulerOptions } from '../options.js';
import { schedulerRequests } from '../requests/messages.js';
import type { ApiContinuation, CreateContinuation, SignalContinuation } from './continuations.js';
import { batchRequests } from '../requests/batch.js';

const apiTimers = messages('scheduler', { 'ask-for-slots': {}, 'check-space': {}, 'read-back': { written: t.plain } });

// Named set by set, because the inferred type would repeat every field in the package's declarations.
export type ApiMessage = MessageOf<
  | typeof schedulerRequests
  | typeof batchRequests
  | typeof slotAnswers
  | typeof apiTimers
  | typeof timeUpdates
  | typeof storeTimers
  | typeof coordinatorAnswers
>;
export const apiMessages: MessageSet<ApiMessage> = combineMessages(
  'scheduler',
  schedulerRequests,
  batchRequests,
  slotAnswers,
  apiTimers,
  timeUpdates,
  storeTimers,
  coordinatorAnswers,
);
export type ApiContext = Context<ApiMessage>;

/** A submission to a namespace, with the transaction that would create its run. */
export type QueuedSubmission = Part<CreateContinuation>;

/** The submissions that wait for one namespace's quota check. Each queue has one store request in flight. */
export interface AdmissionQueue {
  readonly namespace: string;
  readonly waiting: QueuedSubmission[];
  /** True once the namespace's quota is known to limit the number of unfinished runs. */
  isLimited: boolean;
  /** The number of consecutive batches that lost a race against other nodes. */
  losses: number;
}

/** The submissions with one order key that are waiting or being written. See `submit/order-lines.ts`. */
export interface OrderLine {
  readonly queue: string;
  readonly waiting: CreateContinuation[];
  /** The members of the group in flight that must be written again. */
  readonly conflicted: CreateContinuation[];
  inFlight: number;
  /** The lowest position that may be free in the queue. */
  nextMs: number;
}

/** The submissions that wait for room in the store. See `submit/capacity.ts`. */
interface Intake {
  readonly waiting: CreateContinuation[];
  /** The size of the submissions that were admitted and have no response yet. */
  readonly inFlight: { bytes: number };
  isMakingRoom: boolean;
  hasWritten: boolean;
}

/** The signals for one run that wait for the group in flight. See `durable/signal-lines.ts`. */
export interface SignalLine {
  readonly waiting: SignalContinuation[];
  readonly createdMs: number;
  /** See `closeInbox`. */
  isClosed: boolean;
  /** The ids of the run's parent and top-level run. A top-level run has its own id here. */
  readonly ancestors: readonly string[];
  /** The number of messages that the inbox had at `revision`, and how many of them were long signals. */
  count: number;
  longCount: number;
  revision: number;
}

export interface ApiState extends KnowsTime {
  readonly options: SchedulerOptions;
  readonly store: StoreClient<ApiContinuation>;
  /** Decides which formats a submission may use. `afterUpgrade` updates it. */
  readonly clusterVersion: number;
  /** The submissions that are waiting for the dispatcher to reserve a worker slot, by priority. */
  readonly slotLines: Map<number, SlotLine<CreateContinuation>>;
  readonly intake: Intake;
  /** The submissions that are waiting for a quota check, by namespace. */
  readonly admissions: Map<string, AdmissionQueue>;
  /** The submissions with an order key, by queue. */
  readonly orderLines: Map<string, OrderLine>;
  /** The debounced submissions that wait for earlier ones, by key. A key is present while a group is in flight. */
  readonly debounceLines: Map<string, CreateContinuation[]>;
  /** By run id. */
  readonly signalLines: Map<string, SignalLine>;
  /**
   * One transaction can create several runs. This counter gives each a different fencing token. See `Placed.position`.
   */
  position: number;
  /**
   * Metrics for the current write batch: how many runs went straight to a worker, and the dispatcher's fencing token.
   */
  readonly given: { count: number; token: number };
}
