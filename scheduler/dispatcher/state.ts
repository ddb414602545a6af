import { newStoreClient } from '../../protocols/recipes/client/client.js';
import type { Assigns } from '../store/places.js';
import type { Leadership } from '../election/leadership.js';
import type { SchedulerOptions } from '../options.js';
import type { KnownRollbacks } from '../rollouts/choice.js';
import { newAssignments, type Assignments } from './assign/assignments.js';
import { newReclaims, type Reclaims } from './assign/reclaim.js';
import type { BaseState } from './base-state.js';
import { newBudgets, type Budgets } from './breakers/budgets.js';
import { newBreakers, type Breakers } from './breakers/circuits.js';
import { newCounts, type Counts } from './limits/counts.js';
import type { OrderKeys } from './limits/order-keys.js';
import { newRates, type Rates } from './limits/pace.js';
import type { ClockCheck, ClockCorrection } from './queues/clock-correction.js';
import { newQueues, type Queues } from './queues/heads.js';
import { newReservations, type LastRequests, type Reservations } from './reservation/state.js';
import { newLiveness, type Liveness } from './workers/liveness.js';
import { newRoster, type Roster } from './workers/roster.js';
import { newLedger, type Ledger } from './room/ledger.js';

/**
 * The dispatcher's state for one leadership term. It is built from the store after the election and dropped when the
 * term ends. Each field is created and written only by the subfolder that defines its type.
 */
export interface DispatcherLeadership extends Leadership {
  /** When this dispatcher became leader (monotonic time). */
  readonly sinceMs: number;
  readonly assignments: Assignments;
  readonly reclaims: Reclaims;
  readonly reservations: Reservations;
  readonly queues: Queues;
  readonly clockCheck: ClockCheck;
  readonly roster: Roster;
  readonly liveness: Liveness;
  readonly counts: Counts;
  readonly orderKeys: OrderKeys;
  readonly rates: Rates;
  readonly breakers: Breakers;
  readonly budgets: Budgets;
  readonly ledger: Ledger;
}

/** All fields except `leadership` are kept when a leadership term ends. */
export interface DispatcherState extends BaseState, Assigns {
  leadership: DispatcherLeadership | null;
  /** Set by `afterUpgrade`. */
  readonly clusterVersion?: number;
  /** The lowest clock offset (`epochMs`) that the clock actor has reported. */
  lowestEpochMs: number;
  /** A cache of the task versions that were rolled back. Owned by `assign/`. */
  readonly rollbacks: KnownRollbacks;
  readonly lastRequests: LastRequests;
  clockCorrection: ClockCorrection | null;
}

export interface LeaderState extends DispatcherState {
  readonly leadership: DispatcherLeadership;
}

export function isLeader(state: DispatcherState): state is LeaderState {
  return state.leadership !== null;
}

export function newDispatcherState(options: SchedulerOptions): DispatcherState {
  return {
    options,
    store: newStoreClient(options.store),
    epochMs: null,
    leadership: null,
    lowestEpochMs: Infinity,
    position: 0,
    rollbacks: new Map(),
    lastRequests: new Map(),
    clockCorrection: null,
  };
}

export function startLeadership(state: DispatcherState, elected: Leadership, nowMs: number): LeaderState {
  const leadership: DispatcherLeadership = {
    ...elected,
    sinceMs: nowMs,
    assignments: newAssignments(),
    reclaims: newReclaims(),
    reservations: newReservations(),
    queues: newQueues(),
    clockCheck: { nextMs: 0, isOwed: true },
    roster: newRoster(),
    liveness: newLiveness(),
    counts: newCounts(),
    orderKeys: new Map(),
    rates: newRates(),
    breakers: newBreakers(),
    budgets: newBudgets(nowMs),
    ledger: newLedger(),
  };
  return Object.assign(state, { leadership });
}
