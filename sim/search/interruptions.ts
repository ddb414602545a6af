import { isWrite } from '../access/conflicts.js';
import { TIER, type Candidate } from './candidate.js';
import { isVisible, type Place } from './place.js';

/** The orders in which one piece of work is held at a statement while its rivals run. */
export function interruptionsAt(place: Place): readonly Candidate[] {
  const { statement, rivals, workload, earlier } = place;
  const { request, reply, work } = statement;
  const spare = place.candidate('held before % while & can run', TIER.spare, place.hold(statement.message), 'spare');
  // State in memory and paths that no observed run took can conflict too.
  const spares = work.kind === 'request' ? [spare] : [];
  if (!place.isConflict) return spares;
  const before = earlier.filter((one) => place.conflictsWithRivals(one));
  // If the last rival touches nothing of the held work, it may as well run afterwards.
  if (!rivals.added.some((one) => place.conflictsWithRest(one))) return spares;
  const isSerial =
    before.length === 0 &&
    work.kind === 'request' &&
    rivals.params.requests !== undefined &&
    rivals.requests.every(({ batch }) => batch === request?.batch);
  const isSplit = before.some((one) => workload.isRoutine(one) === workload.isRoutine(statement));
  const tier = isSplit ? TIER.first : TIER.second;
  const replyTier = isWrite(statement) || rivals.params.requests === undefined ? TIER.third : TIER.second;
  return [
    isSerial
      ? spare
      : place.candidate('held before % while & can run', tier, place.hold(place.gap), before.at(-1)?.shape),
    // The application may keep the result in memory, or pass it on to another service.
    ...(reply && isVisible(statement)
      ? [place.candidate('held after % while & can run', replyTier, place.hold(reply))]
      : []),
  ];
}
