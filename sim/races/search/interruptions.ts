// The usual order: one piece of work is held at a statement while its rivals run. The most promising place lies between two
// statements that both conflict with the rivals, as between the SELECT and the UPDATE of a lost update.
//
// A `Place` is the statement with its rivals. A lower `TIER` is tried sooner, and a *spare* only gets a seed that is
// left over. A statement `isVisible` if others see its effect as soon as it replies, because no transaction stays open.
import { conflicts, isWrite } from '../access/conflicts.js';
import { firstOf, lastOf } from '../../../runtime/collections/lists.js';
import { TIER, type Candidate } from './candidate.js';
import { isVisible, type Place } from './place.js';
import type { Statement } from './timeline.js';

/** Proposes a hold before the statement, and one after it. */
export function interruptionsAt(place: Place): readonly Candidate[] {
  const { statement, rivals, workload, earlier } = place;
  const { request, reply, work } = statement;
  const spare = place.candidate(
    'held before {statement} while {rivals} can run',
    TIER.spare,
    place.hold(statement.message),
    'spare',
  );
  // Even without a known conflict, keep a spare: state in memory, or a path that no observed run took, may conflict.
  const spares = work.kind === 'request' ? [spare] : [];
  if (!place.isConflict) return spares;
  const earlierConflicts = earlier.filter((one) => place.conflictsWithRivals(one));
  // If the last rival touches nothing of the held work, it may as well run afterwards.
  if (!rivals.added.some((one) => place.conflictsWithRest(one))) return spares;
  // Holding a request's first conflict can still matter if the statement carries something from before the hold: a
  // transaction's `now()` or snapshot, or a time that the application put into a write.
  const mayBeStale = isWrite(statement) || firstOf(statement.accesses).transaction !== undefined;
  // Otherwise a hold before the first conflict just lets the rivals go first. If they are requests of the same batch
  // (sent together), that serial order was observed anyway.
  const isSerial =
    !mayBeStale &&
    earlierConflicts.length === 0 &&
    work.kind === 'request' &&
    rivals.params.requests !== undefined &&
    rivals.requests.every(({ batch }) => batch === request?.batch);
  // The two conflicts must be alike: a routine session lookup before an UPDATE does not suggest a lost update.
  const isBetweenConflicts = earlierConflicts.some((one) => workload.isRoutine(one) === workload.isRoutine(statement));
  let tier: number = isBetweenConflicts ? TIER.first : TIER.second;
  if (isBehindLock(place)) tier = TIER.third;
  // Holding a reply is most promising for a read while other requests run, because its result goes stale.
  const replyTier = isWrite(statement) || rivals.params.requests === undefined ? TIER.third : TIER.second;
  return [
    isSerial
      ? spare
      : place.candidate(
          'held before {statement} while {rivals} can run',
          tier,
          place.hold(place.messageToHold),
          earlierConflicts.at(-1)?.shape,
        ),
    // The application may keep the result in memory, or pass it on to another service.
    ...(reply && isVisible(statement)
      ? [place.candidate('held after {statement} while {rivals} can run', replyTier, place.hold(reply))]
      : []),
  ];
}

/** Whether the rivals would wait for the transaction's locks before they use the statement's data, as they would at its commit. */
function isBehindLock({ statement, earlier, rivals }: Place): boolean {
  if (isVisible(statement)) return false;
  const transactionOf = ({ accesses }: Statement): string | undefined => lastOf(accesses).transaction?.first;
  const locksOf = (one: Statement): Statement => ({
    ...one,
    touches: one.touches.filter(({ mode }) => mode !== 'read'),
  });
  const held = earlier.filter((one) => transactionOf(one) === transactionOf(statement)).map(locksOf);
  const blocked = rivals.last.findIndex((other) => held.some((own) => conflicts(own, locksOf(other))));
  return blocked >= 0 && !rivals.last.slice(0, blocked).some((other) => conflicts(statement, other));
}
