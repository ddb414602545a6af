// Proposes the most common kind of trial: one piece of work is held at a statement while its rivals run. The most promising
// place lies between two statements that both conflict with the rivals, as between the SELECT and the UPDATE of a lost update.
import { conflicts, isWrite, locksOf } from '../access/conflicts.js';
import { firstOf, lastOf } from '../../../runtime/collections/lists.js';
import { TIER, type Candidate } from './candidate.js';
import { isVisible, type Place } from './place.js';
import type { Statement } from './timeline.js';

const HELD_BEFORE = 'held before {statement} while {rivals} can run';

export function interruptionsAt(place: Place): readonly Candidate[] {
  // If the last rival touches nothing of the held work, it may as well run afterwards.
  const isContested = place.isConflict && place.rivals.added.some((one) => place.conflictsWithRest(one));
  if (isContested) return [holdBefore(place), ...holdAfter(place)];
  // Without a known conflict, propose a *spare*, which only fills a leftover seed. It may still find a race in memory, or on a
  // path that no observed run took.
  return place.statement.work.kind === 'request' ? [spareAt(place)] : [];
}

function spareAt(place: Place): Candidate {
  const { message, reply = message } = place.statement;
  // What a request does in memory around an I/O call is unknown, so each call counts. A held reply also makes its result stale.
  if (place.workload.isIo)
    return place.candidate('held at {statement} while {rivals} can run', TIER.third, place.hold(reply));
  return place.candidate(HELD_BEFORE, TIER.spare, place.hold(message), 'spare');
}

function holdBefore(place: Place): Candidate {
  const { statement, workload, earlier } = place;
  const earlierConflicts = earlier.filter((one) => place.conflictsWithRivals(one));
  if (earlierConflicts.length === 0 && onlySwapsTurns(place)) return spareAt(place);
  // The two conflicts must be alike: a routine session lookup before an UPDATE does not suggest a lost update.
  const isBetweenConflicts = earlierConflicts.some((one) => workload.isRoutine(one) === workload.isRoutine(statement));
  let tier: number = isBetweenConflicts ? TIER.first : TIER.second;
  if (isBehindLock(place)) tier = TIER.third;
  return place.candidate(HELD_BEFORE, tier, place.hold(place.messageToHold), earlierConflicts.at(-1)?.shape);
}

/**
 * A hold before a request's first conflict just lets the rivals go first. If they were sent together with it, that serial
 * order was observed anyway. The exception is a statement that may carry something from before the hold: a transaction's
 * `now()` or snapshot, or a time that the application put into a write.
 */
function onlySwapsTurns({ statement, rivals }: Place): boolean {
  const { work, request, accesses } = statement;
  if (isWrite(statement) || firstOf(accesses).transaction !== undefined) return false;
  const isAmongRequests = work.kind === 'request' && rivals.kind === 'requests';
  return isAmongRequests && rivals.requests.every(({ batch }) => batch === request?.batch);
}

/** Holds the reply, because the application may keep the result in memory, or pass it on to another service. */
function holdAfter(place: Place): readonly Candidate[] {
  const { statement, rivals } = place;
  if (statement.reply === undefined || !isVisible(statement)) return [];
  // That is most promising for a read while other requests run, because its result goes stale.
  const tier = !isWrite(statement) && rivals.kind === 'requests' ? TIER.second : TIER.third;
  return [place.candidate('held after {statement} while {rivals} can run', tier, place.hold(statement.reply))];
}

/**
 * Whether the rivals would wait for the held transaction's locks before they reach the statement's data. A hold here then adds
 * little to a hold at the commit.
 */
function isBehindLock({ statement, earlier, rivals }: Place): boolean {
  if (isVisible(statement)) return false;
  const transactionOf = ({ accesses }: Statement): string | undefined => lastOf(accesses).transaction?.first;
  const held = earlier.filter((one) => transactionOf(one) === transactionOf(statement)).map(locksOf);
  const blocked = rivals.last.findIndex((other) => held.some((own) => conflicts(own, locksOf(other))));
  return blocked >= 0 && !rivals.last.slice(0, blocked).some((other) => conflicts(statement, other));
}
