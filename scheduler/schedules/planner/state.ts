import { combineMessages, messages, type MessageOf } from '../../../runtime/schema/schema.js';
import type { Context } from '../../../runtime/actor/context.js';
import { coordinatorAnswers } from '../../../protocols/coordinator/index.js';
import { newStoreClient, storeTimers, type StoreClient } from '../../../protocols/recipes/client/client.js';
import { isFilled } from '../../../protocols/recipes/client/mirror.js';
import { timeUpdates, type KnowsTime } from '../../clock/cluster-time-user.js';
import type { LostAttempt } from '../../observations.js';
import type { SchedulerOptions } from '../../options.js';
import type { Leadership } from '../../election/leadership.js';
import type { StoredPlaced } from '../../store/places.js';
import type { EarlyTicks } from './plan-ticks.js';
import type { Cursor, Stored, Tick } from '../../model/run/records.js';
import { newDueTimes, type DueTimes } from '../../../runtime/collections/timer-heap.js';
import type { CronSchedule } from '../../model/task.js';

export const plannerMessages = combineMessages(
  'planner',
  messages('planner', { 'plan-now': {}, 'reap-now': {}, 'campaign-now': {}, 'prune-now': {} }),
  timeUpdates,
  storeTimers,
  coordinatorAnswers,
);
export type PlannerMessage = MessageOf<typeof plannerMessages>;
export type PlannerContext = Context<PlannerMessage>;

interface PlannerLeadership extends Leadership {
  /** Cluster time at which this planner became leader. Ticks due before then are reported as caught up. */
  readonly sinceMs: number;
}

/** The planner's in-memory state for one schedule, in addition to the cached copy of the schedule's record. */
export interface Planning {
  /** A transaction for this schedule is in flight. */
  inFlight: boolean;
  /** The cached schedule must reach this revision before its next ticks are planned. */
  awaitedRevision: number;
  /**
   * The planner's last write of the schedule's record. Set only if planning continues from it without waiting for the
   * watch.
   */
  written?: Stored<Cursor> | undefined;
  /** The schedule's next due time, computed from its record at revision `dueRevision`. */
  dueMs: number | undefined;
  dueRevision: number;
  /** Runs that already existed when the planner tried to create them, and whether each is unfinished. */
  readonly existing: Map<string, boolean>;
  /** Planning is paused until this monotonic time. This throttles a schedule that is far behind. */
  pausedUntilMs: number;
  /** The monotonic time when the planner first found the schedule ahead of cluster time. Null if it is not ahead. */
  aheadSinceMs: number | null;
  /** When this schedule was last checked, and when it was last checked late (cluster time). See `recordCheck`. */
  checkedMs: number;
  missedMs: number;
  /** Number of consecutive rejected transactions. */
  refused: number;
  /** Set once the store has refused a batch of ticks, usually as too large. Ticks are then written one at a time. */
  plansSingleTicks?: true;
  /**
   * The id of the schedule's latest run, if a rejected transaction showed that the run is unfinished. Otherwise ''.
   * Used only in clusters with a dispatcher.
   */
  openRunId: string;
  /**
   * The record of the run `openRunId`, if its tick is still in the future. That happens when the planner's clock
   * was ahead.
   */
  early: StoredPlaced | undefined;
  /** The record of the run `openRunId`, if the overlap policy requires the next tick to cancel that run. */
  toReplace: StoredPlaced | undefined;
  /** Whether the inbox of `early` or `toReplace` had a message when that run was read. */
  isSignalled?: boolean;
  /** Set if the run `openRunId` has been cancelled, and only its attempt has not stopped. */
  isHeld?: boolean;
  /** The id of the run that a tick has cancelled or found cancelled, and waits for. */
  stoppingId?: string;
  /** What `early-ticks.ts` has read for the schedule's record at `revision`. */
  earlyTicks?: (EarlyTicks & { readonly revision: number }) | undefined;
}

export interface Yield {
  /** When the planner gave up leadership, on the monotonic clock. */
  readonly atMs: number;
  /** This long after `atMs`, the planner resigns again if it is leader and still cannot compute some schedules. */
  readonly stayMs: number;
  /**
   * The revision of each schedule that this planner cannot compute, by task id. A new revision means that another
   * planner can.
   */
  readonly revisions: ReadonlyMap<string, number>;
}

export interface PlanContinuation {
  readonly kind: 'plan';
  readonly taskId: string;
  readonly tickCount: number;
  readonly caughtUp: number;
  /** Ids of the runs that the plan creates, in the order of the transaction's `else` reads. */
  readonly executionIds: readonly string[];
  /**
   * The schedule record that this transaction writes. Set only while skipping a long backlog of ticks, so that the next
   * batch can be planned without waiting for the watch.
   */
  readonly goesOnFrom?: Cursor;
}

/** The continuation for reading a schedule's latest run while that run is still pending. */
export type WaitingContinuation = {
  readonly kind: 'last-waits';
  readonly taskId: string;
  /** Set if the next tick replaces the run, regardless of why it waits. */
  readonly replaces?: true;
  /** Set if the request does not read the run, but cancels the run with this id. */
  readonly stoppingId?: string;
};

/** With `ticks`, the request reads their runs. Otherwise it reads the records of the ticks up to `throughMs`. */
export type EarlyTicksContinuation = {
  readonly kind: 'early-ticks';
  readonly taskId: string;
  readonly revision: number;
  readonly throughMs: number;
  readonly ticks?: readonly Tick[];
};

export interface ReapContinuation {
  readonly kind: 'reap';
  readonly lost: LostAttempt;
}

export type PlannerContinuation =
  | PlanContinuation
  | WaitingContinuation
  | EarlyTicksContinuation
  | ReapContinuation
  | { readonly kind: 'prune-read' | 'prune' | 'measure' };

export interface PlannerState extends KnowsTime {
  readonly options: SchedulerOptions;
  readonly store: StoreClient<PlannerContinuation>;
  leadership: PlannerLeadership | null;
  readonly plannings: Map<string, Planning>;
  /** When each schedule is next checked. Schedules that are not due cost nothing. */
  readonly due: DueTimes;
  /** By task id, the revisions of the schedules whose ticks this node cannot compute. */
  readonly unsupported: Map<string, number>;
  /** When the schedules were last checked, and when they were last checked late (cluster time). See `recordCheck`. */
  checkedMs: number;
  missedMs: number;
  /** A task's missed ticks can be blocked by an unfinished run. Maps the id of each such run to its task id. */
  readonly awaited: Map<string, string>;
  /**
   * Running attempts that have lost their worker's claim. Each value is the monotonic time when the planner noticed.
   */
  readonly orphans: Map<string, number>;
  readonly reaping: Set<string>;
  /** The last time this planner gave up leadership because of schedules that it cannot compute. */
  yielded: Yield | null;
  /** The number of live members, or null until the planner first needs it. */
  membersAlive: number | null;
}

export function newPlannerState(options: SchedulerOptions): PlannerState {
  return {
    options,
    store: newStoreClient(options.store),
    leadership: null,
    epochMs: null,
    plannings: new Map(),
    due: newDueTimes(),
    unsupported: new Map(),
    checkedMs: 0,
    missedMs: 0,
    awaited: new Map(),
    orphans: new Map(),
    reaping: new Set(),
    yielded: null,
    membersAlive: null,
  };
}

export function planningOf(state: PlannerState, taskId: string): Planning {
  const known = state.plannings.get(taskId);
  if (known !== undefined) return known;
  const planning: Planning = {
    inFlight: false,
    awaitedRevision: 0,
    dueMs: undefined,
    dueRevision: -1,
    existing: new Map(),
    pausedUntilMs: 0,
    aheadSinceMs: null,
    checkedMs: 0,
    missedMs: 0,
    refused: 0,
    openRunId: '',
    early: undefined,
    toReplace: undefined,
  };
  state.plannings.set(taskId, planning);
  return planning;
}

export const MIRRORS = Object.freeze({ schedules: 'schedules', open: 'open', claims: 'claims' });

export type LeaderState = PlannerState & { leadership: PlannerLeadership };

export function isLeader(state: PlannerState): state is LeaderState {
  return state.leadership !== null;
}

export function isReady(state: PlannerState): state is LeaderState {
  const { store, epochMs } = state;
  const needed = state.options.assigns ? [MIRRORS.schedules] : Object.values(MIRRORS);
  return isLeader(state) && epochMs !== null && needed.every((name) => isFilled(store, name));
}

/** If a check of the schedules is delayed by more than this, the ticks in between count as missed. */
const AWAY_MS = 1_000;

/**
 * Records a check of the schedules, and whether it came late. Ticks can be missed after a pause, a clock jump, a change
 * of leader or a long wait behind other schedules.
 * @param sinceMs When the check became due.
 */
export function recordCheck(
  checks: Pick<Planning, 'checkedMs' | 'missedMs'>,
  sinceMs: number,
  nowMs: number,
  { planEveryMs }: SchedulerOptions,
): void {
  const wasAway = nowMs - sinceMs > planEveryMs + AWAY_MS;
  checks.missedMs = wasAway ? nowMs : Math.min(checks.missedMs, nowMs);
  checks.checkedMs = nowMs;
}

/** True if the schedule runs missed ticks one after another, but skips other overlapping ticks. */
export function catchesUpSerially({ misfire, overlap }: CronSchedule): boolean {
  return misfire === 'run-all' && overlap === 'skip';
}
