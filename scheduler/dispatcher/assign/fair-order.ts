import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { firstEntries } from '../../../protocols/recipes/client/first-keys.js';
import { DEFAULT_PRIORITY } from '../../model/fields.js';
import { dueMsOf, lastPartOf } from '../../store/keys.js';
import { decodePlaced, POSITIONS, type StoredPlaced } from '../../store/places.js';
import { MIRRORS } from '../base-state.js';
import type { DispatcherContext } from '../messages.js';
import {
  countTurn,
  firstQueue,
  holdBack,
  queueInTurn,
  releaseOlder,
  setTime,
  setUnqueued,
  type QueueHead,
  type Queues,
} from '../queues/heads.js';
import { takeFirst } from '../queues/queues.js';
import type { LeaderState } from '../state.js';
import type { FreeWorker } from '../workers/roster.js';
import { assignmentOf, type Assignments } from './assignments.js';
import { findGate } from './gates.js';

/*
 * Chooses the next due run to assign. Each priority proposes the run whose turn it is (`queues/shares.ts`), and the
 * highest priority wins. Every eighth assignment ignores priority and takes the oldest proposed run. Urgent runs
 * therefore start immediately even behind a backlog, and no run starves.
 */

const OLDEST_FIRST_EVERY = 8;
const PRIORITIES = Object.freeze([9, 8, 7, 6, 5, 4, 3, 2, 1]);

export interface Round {
  readonly timeMs: number;
  /**
   * A run without a priority, limit or route is in no queue. These are the earliest such runs. Some may not be due yet.
   */
  unqueued: readonly KeyValue[];
  readonly workers: readonly FreeWorker[];
  taken: number;
  /** The time until another run may become assignable. */
  wakeInMs: number;
}

export interface Candidate {
  readonly priority: number;
  readonly dueMs: number;
  /** The queue that has this run as its first entry, or '' if the run is in no queue. */
  readonly queue: string;
}

/** Whether any run is due, not counting the queues that are known to be blocked. */
export function hasDueWork({ store, leadership: { queues } }: LeaderState, timeMs: number): boolean {
  const [first] = firstEntries(store, MIRRORS.due, 1);
  if (first !== undefined && dueMsOf(first.key) <= timeMs) return true;
  if (queues.heads.blocks.length === 0) return false;
  return PRIORITIES.some((priority) => (firstQueue(queues, priority)?.dueMs ?? Infinity) <= timeMs);
}

export function startRound(state: LeaderState, timeMs: number, workers: readonly FreeWorker[], most: number): Round {
  const unqueued = firstEntries(state.store, MIRRORS.due, state.leadership.assignments.inFlight.size + most + 1);
  setTime(state.leadership.queues, timeMs);
  const wakeInMs = state.store.maySleep === true ? Infinity : state.options.planEveryMs;
  return { timeMs, unqueued, workers, taken: 0, wakeInMs };
}

/**
 * Loads `most` more candidate runs into the round. Needed when earlier candidates were requeued instead of assigned.
 */
export function extendRound(state: LeaderState, round: Round, most: number): void {
  round.unqueued = firstEntries(state.store, MIRRORS.due, round.unqueued.length + most);
}

/** Whether the assignment at this position ignores priority and takes the oldest due run. */
export function isOldestFirstPosition(position: number): boolean {
  return position % OLDEST_FIRST_EVERY === 0;
}

/** Returns the next run to assign, or undefined if no other run is due. */
export function nextCandidate(context: DispatcherContext, state: LeaderState, round: Round): Candidate | undefined {
  const { queues } = state.leadership;
  const unqueued = nextUnqueued(context, state, round);
  if (queues.dueCount === 0) return unqueued;
  setUnqueued(queues, unqueued?.dueMs);
  let next: Candidate | undefined;
  const isOldestFirst = isOldestFirstPosition((state.position + 1) % POSITIONS);
  for (const priority of PRIORITIES) {
    const head = firstUnblocked(context, state, priority, round);
    if (head === undefined) continue;
    const candidate = { priority, dueMs: head.dueMs, queue: head.prefix };
    if (next === undefined || isBefore(candidate, next, isOldestFirst)) next = candidate;
  }
  return next;
}

/** Checks this priority's due queues in turn. Returns the first that can start a run, and blocks those it skips. */
function firstUnblocked(
  context: DispatcherContext,
  state: LeaderState,
  priority: number,
  round: Round,
): QueueHead | undefined {
  const { queues } = state.leadership;
  for (;;) {
    const head = queueInTurn(queues, priority);
    if (head === undefined) return undefined;
    const gate = findGate(context, state, head.prefix, round.workers);
    if (gate !== undefined) holdBack(queues, head.prefix, gate);
    else if (!releaseOlder(queues, head)) return head;
  }
}

function isBefore(left: Candidate, right: Candidate, isOldestFirst: boolean): boolean {
  return isOldestFirst ? left.dueMs < right.dueMs : left.priority > right.priority;
}

function nextUnqueued(context: DispatcherContext, state: LeaderState, round: Round): Candidate | undefined {
  for (; round.taken < round.unqueued.length; round.taken++) {
    const entry = round.unqueued[round.taken]!;
    const dueMs = dueMsOf(entry.key);
    if (dueMs > round.timeMs) {
      round.wakeInMs = Math.min(round.wakeInMs, dueMs - round.timeMs);
      return undefined;
    }
    const pauseMs = pauseOf(state.leadership.assignments, entry, context.nowMs());
    if (pauseMs === 0) return { priority: DEFAULT_PRIORITY, dueMs, queue: '' };
    round.wakeInMs = Math.min(round.wakeInMs, pauseMs);
  }
  return undefined;
}

/** After trying to assign or requeue a run, the dispatcher skips it for a while. Returns the time left, or 0. */
function pauseOf(assignments: Assignments, { key, modRevision }: KeyValue, nowMs: number): number {
  const assignment = assignmentOf(assignments, lastPartOf(key));
  if (assignment === undefined) return 0;
  const isOutOfDate = assignment.revision === 0 || assignment.revision > modRevision;
  return isOutOfDate ? Math.max(0, assignment.untilMs - nowMs) : 0;
}

/**
 * Removes and returns the first run of a queue, or the next unqueued run if `queue` is ''. Returns undefined if this
 * build cannot decode the run, which leaves it to another dispatcher.
 */
export function takeCandidate(
  context: DispatcherContext,
  state: LeaderState,
  round: Round,
  queue: string,
): StoredPlaced | undefined {
  countTurn(state.leadership.queues, queue);
  return queue === '' ? decodePlaced(round.unqueued[round.taken++]!) : takeFirst(context, state, queue);
}

/** An upper bound on the time until the next run becomes due. */
export function untilNextMs(queues: Queues, { timeMs, wakeInMs }: Round): number {
  if (queues.heads.blocks.length === 0) return wakeInMs;
  const next = PRIORITIES.map((priority) => firstQueue(queues, priority, timeMs)?.dueMs ?? Infinity);
  return Math.min(wakeInMs, ...next.map((dueMs) => dueMs - timeMs));
}
