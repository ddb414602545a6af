import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { entriesOf } from '../../../protocols/recipes/client/mirror.js';
import { lastPartOf, queueOf } from '../../store/keys.js';
import { MIRRORS, type BaseState, type LeaderWith } from '../base-state.js';

/** A store transaction that assigns a run to a worker, or moves the run to another queue. */
export interface Assignment {
  /** The worker's name, or '' if the run is not going to a worker. */
  readonly worker: string;
  /** The queue that the run was taken from, or '' for none. */
  readonly queue: string;
  /** The revision of the run's store entry before this transaction. */
  readonly fromRevision: number;
  /**
   * The revision at which the transaction committed. 0 while it is in flight, `MAX_SAFE_INTEGER` if it was rejected.
   */
  revision: number;
  /** After a rejected transaction, the run is skipped until this time (monotonic). */
  untilMs: number;
  /** True if the run returned to its queue before the dispatcher received this transaction's result. */
  hasReturned: boolean;
  /** The worker's registration. The store rejects the transaction if the worker has registered again. */
  readonly registration?: KeyValue | undefined;
  /** The run's entry in `queue`, until the transaction has committed. */
  queueEntry?: KeyValue | undefined;
  /** The run's work type, if the run is being set aside because no free worker accepts that type. */
  readonly setAsideType?: string | undefined;
  /** True if the transaction was rejected although the run had not changed. */
  readonly isStillWaiting?: boolean;
}

/** Recent assignments that may not have reached the dispatcher's watch caches yet, by run id. */
export interface Assignments {
  /** The assignments to check whenever a watch cache changes. */
  readonly inFlight: Map<string, Assignment>;
  /**
   * Committed assignments that wait for the watch cache of due runs to catch up. The cache of assigned runs already has
   * them. Thousands can pile up, so they are kept out of `inFlight`, which is scanned on every change.
   */
  readonly arrived: Map<string, Assignment>;
  /** `arrived` has been cleaned up to this store revision. */
  shownRevision: number;
  /** Whether a due run is still waiting to be assigned. */
  isBehind: boolean;
  /** Counts the successful assignments in the current batch of store results. */
  assignedInBatch: number;
}

export function newAssignments(): Assignments {
  return { inFlight: new Map(), arrived: new Map(), shownRevision: 0, isBehind: false, assignedInBatch: 0 };
}

export function assignmentOf({ inFlight, arrived }: Assignments, runId: string): Assignment | undefined {
  return inFlight.get(runId) ?? arrived.get(runId);
}

export function noteAssignment({ inFlight, arrived }: Assignments, runId: string, assignment: Assignment): void {
  arrived.delete(runId);
  inFlight.set(runId, assignment);
}

/**
 * Forgets an assignment once both watch caches (due runs and assigned runs) reflect it. Forgets a rejected assignment
 * after its retry delay.
 */
export function forgetAssignments(
  assignments: Assignments,
  revisions: { readonly due: number; readonly work: number },
  nowMs: number,
): void {
  const { inFlight, arrived } = assignments;
  const shown = Math.min(revisions.due, revisions.work);
  for (const [runId, assignment] of inFlight) {
    const { revision, untilMs, queue, worker } = assignment;
    if (revision === 0) continue;
    if (revision <= shown || untilMs <= nowMs) inFlight.delete(runId);
    else if (revision <= revisions.work && queue !== '' && worker !== '') {
      inFlight.delete(runId);
      arrived.set(runId, assignment);
    }
  }
  if (shown === assignments.shownRevision) return;
  assignments.shownRevision = shown;
  for (const [runId, { revision }] of arrived) if (revision <= shown) arrived.delete(runId);
}

/**
 * Whether the dispatcher is already assigning or moving this run. If so, the caller must ignore the queue entry. If the
 * assignment or move fails, the queue is read again.
 */
export function isLeaving(assignments: Assignments, entry: KeyValue, nowMs: number): boolean {
  const assignment = assignmentOf(assignments, lastPartOf(entry.key));
  if (assignment === undefined) return false;
  // The run was moved to another queue, and this is its new entry.
  if (entry.modRevision > assignment.fromRevision && queueOf(entry.key) !== assignment.queue) return false;
  if (assignment.revision > 0) return assignment.revision > entry.modRevision && assignment.untilMs > nowMs;
  if (entry.modRevision > assignment.fromRevision) assignment.hasReturned = true;
  return true;
}

/*
 * A run that the dispatcher has taken may have to wait again. It may be set aside, or the store may reject its
 * assignment because the worker has registered again, as a worker does for each new handler. Newer runs must not
 * overtake the run in the meantime.
 */

/** Whether the worker has registered again or left since this assignment was sent. */
export function isOutdated({ store }: BaseState, { registration }: Assignment): boolean {
  if (registration === undefined) return false;
  return entriesOf(store, MIRRORS.workers).get(registration.key)?.modRevision !== registration.modRevision;
}

/** Whether a transaction in flight may requeue an older run. New runs of these work types must then wait. */
export function isRunReturning(
  state: LeaderWith<{ readonly assignments: Assignments }>,
  types: readonly string[] | null,
): boolean {
  for (const assignment of state.leadership.assignments.inFlight.values()) {
    const { revision, setAsideType } = assignment;
    if (revision > 0) continue;
    if (setAsideType === undefined ? isOutdated(state, assignment) : types?.includes(setAsideType) !== false)
      return true;
  }
  return false;
}
