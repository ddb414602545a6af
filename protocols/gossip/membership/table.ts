import type { Rumour } from './messages.js';

/**
 * A member's status. Rumours about a member are ordered as in SWIM section 4.2: the higher incarnation wins, and within
 * an incarnation alive < suspect < dead < left. This is a total order, so merging is commutative, associative and
 * idempotent. Members that have received the same rumours have the same view.
 *
 * Unlike in the paper, and as in memberlist, a dead member can return with a higher incarnation, because nodes restart
 * under the same name and partitions heal. `left` overrides `dead` because only the member itself announces it.
 */
export type Status = Rumour['status'];

export interface Standing {
  readonly incarnation: number;
  readonly status: Status;
}

const RANK: Readonly<Record<Status, number>> = Object.freeze({ alive: 0, suspect: 1, dead: 2, left: 3 });

/** Returns a negative number if `b` overrides `a`, a positive number if `a` overrides `b`, and 0 if they are equal. */
export function compareStandings(a: Standing, b: Standing): number {
  return a.incarnation - b.incarnation || RANK[a.status] - RANK[b.status];
}

/** Whether a member with this status is probed and receives gossip. */
export function isLive(status: Status): boolean {
  return status === 'alive' || status === 'suspect';
}

/**
 * Classifies a membership update (rumour) as newer than, equal to, or older than the known state. The death or
 * departure of an unknown member is ignored. Otherwise peers would keep restoring each other's garbage-collected
 * tombstones.
 */
export function classifyRumour(known: Standing | undefined, rumour: Standing): 'news' | 'known' | 'stale' {
  if (known === undefined) return isLive(rumour.status) ? 'news' : 'known';
  const order = compareStandings(rumour, known);
  return order > 0 ? 'news' : order === 0 ? 'known' : 'stale';
}

/**
 * Decides how a member in state `own` (alive or left) handles a rumour about itself. Returns `refute` for an accusation
 * or a higher incarnation, `correct` for a stale rumour, and `true` for an accurate rumour, which needs no action.
 */
export function classifyRumourOfSelf(own: Standing, rumour: Standing): 'refute' | 'correct' | 'true' {
  if (rumour.incarnation > own.incarnation) return 'refute';
  const order = compareStandings(rumour, own);
  if (order === 0) return 'true';
  return order < 0 ? 'correct' : 'refute';
}

/** Returns an incarnation number that overrides both the member's own number and the one in the accusation. */
export function refutingIncarnation(own: number, accused: number): number {
  return Math.max(own, accused) + 1;
}

/**
 * Each start of a node gets its own range of SWIM incarnation numbers. On its nth start, a node begins at n times this
 * constant. Each refutation adds one. A restarted node therefore overrides all earlier rumours about itself, without
 * storing its last incarnation number.
 */
export const INCARNATIONS_PER_START = 1_048_576;

export function firstIncarnationOf(startCount: number): number {
  return startCount * INCARNATIONS_PER_START;
}

/** Higher incarnations are rejected as invalid, because there would be no room to refute them. */
export const INCARNATION_MAX = 4_503_599_627_370_496;
