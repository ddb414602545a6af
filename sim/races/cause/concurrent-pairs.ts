// Chooses the pairs that an experiment may reverse. Delaying a write until after the test's final check would hide any
// failure. So a pair counts only if its two works were running at the same time, as two requests that were sent together are.
import type { Access } from '../access/access.js';
import { conflicts, isWrite } from '../access/conflicts.js';
import { lastOf } from '../../../runtime/collections/lists.js';
import { inOrder, type Order, type Pair } from './order.js';
import { requestOf } from './reverse.js';
import type { Trial } from './trials.js';

/** Background work has no request and response. It counts as running for this many round trips around each statement. */
const REACH_TRIPS = 4;

/**
 * Returns the pairs whose two works were running at the same time.
 * @param settleMs The time of about one round trip.
 */
export function concurrentPairs(trial: Trial, settleMs: number): readonly Pair[] {
  const { order } = trial;
  const reachUs = REACH_TRIPS * settleMs * 1000;
  const requestSentUs = new Map(order.log.works.map((work) => [work.id, requestOf(trial, work)?.atUs]));
  const sessionEndUs = new Map(order.log.sessions.map(({ id, ended }) => [id, ended?.atUs]));
  // Without a reply, a statement runs until its session ends, or for ever.
  const doneUs = ({ reply, session }: Access): number =>
    (reply?.received ?? reply?.sent)?.atUs ?? sessionEndUs.get(session) ?? Infinity;
  const runsFromUs = ({ work, sent }: Access): number =>
    work.kind === 'request' ? (requestSentUs.get(work.id) ?? work.started.atUs) : sent.atUs - reachUs;
  const runsUntilUs = (access: Access): number => {
    const { work } = access;
    if (work.kind !== 'request') return doneUs(access) + reachUs;
    const responseUs = work.ended?.atUs ?? doneUs(lastOf(order.accessesOf(work))) + reachUs;
    return Math.max(responseUs, doneUs(access));
  };
  return order.pairs((pair) => {
    const [first, second] = inOrder(pair);
    return runsFromUs(second) <= runsUntilUs(first) || isInterleaved(order, pair);
  });
}

/**
 * Whether a read that missed a commit lies in the middle of the committing work, and the reader later writes the same data.
 * This finds background work that sleeps between its own read and write, and so does not count as running.
 */
function isInterleaved(order: Order, { access: read, commit, sees }: Pair): boolean {
  if (sees || !order.accessesOf(commit.work).some(({ sent }) => sent.order < read.sent.order)) return false;
  const later = order.accessesOf(read.work).filter(({ sent }) => sent.order > read.sent.order);
  return later.some((one) => isWrite(one) && conflicts(one, commit));
}
