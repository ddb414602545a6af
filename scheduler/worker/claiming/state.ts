import { coordinatorAnswers } from '../../../protocols/coordinator/index.js';
import { newStoreClient, storeTimers, type StoreClient } from '../../../protocols/recipes/client/client.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { timeUpdates } from '../../clock/cluster-time-user.js';
import { offerType } from '../../model/routing/offer.js';
import type { SchedulerOptions } from '../../options.js';
import { leaseTimers } from '../attempt/leases.js';
import type { ReportContinuation } from '../attempt/machine.js';
import { newBaseState, type Attempt, type BaseWorkerState, type MachineContext } from '../attempt/state.js';
import { noCandidates, type Candidates } from './candidates.js';

const ownMessages = messages('worker', {
  'seek-now': {},
  /** Stops claiming runs. Reply: `attempts-left`. */
  drain: {},
  /** From now on, the worker claims a function task only if `offer` lists the function. No reply. */
  'offer-work': { offer: offerType },
  'report-again': { executionId: t.string },
  'attempt-overdue': {},
});

const messageSets = [ownMessages, leaseTimers, timeUpdates, storeTimers, coordinatorAnswers] as const;
export const workerMessages = combineMessages('worker', ...messageSets);
export type WorkerMessage = MessageOf<typeof workerMessages>;
export type WorkerContext = MachineContext<WorkerMessage>;

export type WorkerContinuation =
  | ReportContinuation
  | { readonly kind: 'claim' | 'forget'; readonly executionId: string };

/** An attempt and the lease that its claim is attached to. */
export interface ClaimedAttempt extends Attempt {
  readonly leaseId: string;
  readonly ttlMs: number;
}

/** When this worker will try to claim a due run. */
export interface ClaimPlan {
  /** The number of attempts that the run had when this claim was scheduled. */
  readonly attempts: number;
  /** When to try the claim (monotonic time). */
  readonly atMs: number;
  /** Added to the run's due time when the worker chooses among several due runs. */
  readonly penaltyMs: number;
}

export interface WorkerState extends BaseWorkerState<ClaimedAttempt> {
  readonly store: StoreClient<WorkerContinuation>;
  candidates: Candidates;
  /** Keyed by run id. */
  readonly plans: Map<string, ClaimPlan>;
  /** The live members of a gossip cluster. */
  alive: readonly string[];
}

export function newWorkerState(options: SchedulerOptions): WorkerState {
  return {
    ...newBaseState(options),
    store: newStoreClient(options.store),
    candidates: noCandidates(),
    plans: new Map(),
    alive: [],
  };
}

export const OPEN_MIRROR = 'open';
