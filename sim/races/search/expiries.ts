// Proposes holds that last until a lock, a lease or a cached value has expired. For example, A takes a lock with `SET lock NX
// PX 4000` and reads a row. Its UPDATE is held for 4 s, so B gets the lock too, and changes the row first.
//
// There are three patterns: a lock in Redis, a lease in a row, and a key that expires between two uses. Each starts its hold
// with `aloneMs`, in which no other request gets a turn, so that the rivals run only after the expiry.
import type { Access } from '../access/access.js';
import { conflicts, isWrite } from '../access/conflicts.js';
import { holdFault } from '../ordering/messages.js';
import { lastOf } from '../../../runtime/collections/lists.js';
import { shortName, TIER, type Candidate } from './candidate.js';
import { foundNothing, isVisible, type Place } from './place.js';
import type { Statement, Timeline } from './timeline.js';
import { nameOf, NEARBY_STATEMENTS, roundOf, type Workload } from './workload.js';

/** Proposes the first two patterns. Both hold a write of work that has earlier taken a lock or a lease. */
export function expiriesAt(place: Place): readonly Candidate[] {
  // One rival is enough to take over a lock.
  if (!place.isConflict || !isWrite(place.statement) || place.rivals.requests.length > 1) return [];
  const earlierConflicts = place.earlier.filter((one) => place.conflictsWithRivals(one));
  return [...lockExpiries(place, earlierConflicts), ...leaseExpiries(place, earlierConflicts)];
}

function usesKey({ touches }: Statement, key: string): boolean {
  return touches.some(({ kind, name }) => kind === 'key' && name === key);
}

function writesKey(statements: readonly Statement[], key: string): boolean {
  return statements.some((one) => isWrite(one) && usesKey(one, key));
}

/**
 * A key with a lifetime counts as a lock if it is set with NX, or if the work writes it again, to release it. `held` is
 * the statement that the search wants to hold, and the release may be that one or a later one.
 */
function takesLock({ expiry, reply, shape }: Access, held: Statement): boolean {
  // `SET … NX` gets an empty reply if somebody else has the lock.
  const isGranted = reply !== undefined && !reply.isEmpty;
  if (expiry === undefined || !isGranted) return false;
  return /\bNX\b/i.test(shape) || writesKey(roundOf(held), expiry.key);
}

/** Holds work that has taken a lock until the lock has expired, and then lets its rivals run. */
function lockExpiries(place: Place, earlierConflicts: readonly Statement[]): readonly Candidate[] {
  const { statement, workload } = place;
  const lock = earlierConflicts.flatMap(({ accesses }) => accesses).findLast((access) => takesLock(access, statement));
  if (lock?.expiry === undefined) return [];
  const { key, afterMs } = lock.expiry;
  // Nothing can expire if the work has already released the lock, and does not write the key again.
  const sinceLock = earlierConflicts.filter(({ message }) => message.atUs > lock.sent.atUs);
  const isAlreadyReleased = writesKey(sinceLock, key) && !writesKey(roundOf(statement), key);
  if (isAlreadyReleased) return [];
  // Wait for the rest of the lifetime. A lock of 4000 ms that was taken 30 ms before the hold needs 3970 ms more.
  const elapsedMs = (place.messageToHold.atUs - lock.sent.atUs) / 1000;
  const aloneMs = Math.ceil(Math.max(0, afterMs - elapsedMs) + workload.options.settleMs);
  const how = `held before {statement} until a key has expired after ${afterMs} ms, and then`;
  const whileRivalsRun = `${how} while {rivals} can run`;
  // A candidate without faults records an order that needs a longer wait than the scenario allows.
  if (afterMs > workload.options.expiryMaxMs) return [place.candidate(whileRivalsRun, TIER.first, undefined)];
  const whole = place.candidate(whileRivalsRun, TIER.first, place.hold(place.messageToHold, { aloneMs }));

  // If the held statement is the release, it comes late and can free the lock that the rival has taken since. So a
  // second candidate lets it arrive while the rival is under the lock.
  const underLock = usesKey(statement, key) ? statementUnderLock(place.rivals.last, key, sinceLock) : undefined;
  if (underLock === undefined) return [whole];
  // The work stops at the reply before its release, so that it sends the release only when it continues.
  const faults = place.handOver(lastOf(place.earlier), underLock, { aloneMs });
  return [whole, place.candidate(`${how} in the middle of {rivals}`, TIER.first, faults)];
}

/** One of a rival's statements between its first and last use of the lock, preferably a write that conflicts with `own`. */
function statementUnderLock(
  rival: readonly Statement[],
  key: string,
  own: readonly Statement[],
): Statement | undefined {
  const usesLock = (one: Statement): boolean => usesKey(one, key);
  const locked = rival.slice(rival.findIndex(usesLock) + 1, rival.findLastIndex(usesLock));
  return locked.find((one) => isWrite(one) && own.some((other) => conflicts(other, one))) ?? locked[0];
}

/**
 * Holds work that has claimed a row by writing a time into it, as in `SET locked_at = now()`. The search cannot read
 * how long such a lease lasts, so the hold is as long as allowed.
 */
function leaseExpiries(place: Place, earlierConflicts: readonly Statement[]): readonly Candidate[] {
  const { statement, workload, rivals, timeline } = place;
  const claim = earlierConflicts.find(
    (one) => isWrite(one) && !workload.isRoutine(one) && !foundNothing(one) && storesTime(one),
  );
  if (claim === undefined || workload.isRoutine(statement)) return [];
  // Others see the claim only once it has been committed.
  if (!earlierConflicts.slice(earlierConflicts.indexOf(claim)).some(isVisible)) return [];
  const { holdMaxMs } = workload.options;
  // The test's last request usually checks that the background work is done. So use only half of the time until then.
  const lastRequest = statement.work.kind === 'request' ? undefined : timeline.requests.at(-1);
  const isCheckedLater = lastRequest !== undefined && lastRequest.startUs > statement.endUs;
  const allowedMs = isCheckedLater
    ? Math.min(holdMaxMs, (lastRequest.startUs - statement.endUs) / 1000 / 2)
    : holdMaxMs;
  const aloneMs = Math.floor(allowedMs - rivals.forMs);
  if (aloneMs < 1) return [];
  const how = 'held before {statement} until a lease may have expired, and then while {rivals} can run';
  return [place.candidate(how, TIER.second, place.hold(place.messageToHold, { aloneMs }))];
}

/** Whether a statement contains `now()`, `current_timestamp`, an ISO date or a time in milliseconds. */
function storesTime({ accesses }: Statement): boolean {
  return accesses.some(({ text }) => /now\(\)|_timestamp\b|\d{4}-\d\d-\d\dT|\b1\d{12}\b/i.test(text));
}

/** Lets a key expire between a read that found it and the same work's next command on it. This needs no rival. */
export function expiriesOf({ statements }: Timeline, { options }: Workload): readonly Candidate[] {
  /** By Redis key: when it expires, as of the current statement. */
  const deadlinesUs = new Map<string, number>();
  const candidates: Candidate[] = [];
  for (const statement of statements) {
    const { accesses, message } = statement;
    const leftMs = lifetimeOfReadKeyMs(statement, deadlinesUs);
    for (const { expiry } of accesses) if (expiry) deadlinesUs.set(expiry.key, message.atUs + expiry.afterMs * 1000);
    if (leftMs === undefined || leftMs > options.expiryMaxMs) continue;
    const aloneMs = Math.ceil(leftMs + options.settleMs);
    const description = `${nameOf(statement)} held before ${shortName(statement)} until the key has expired`;
    const faults = [holdFault('hold', message, aloneMs, { aloneMs })];
    candidates.push({ kind: 'order', description, group: description, tier: TIER.first, statement, faults });
  }
  return candidates;
}

/** If the statement uses an expiring key that its work has just read and found, how long that key still lives. */
function lifetimeOfReadKeyMs(statement: Statement, deadlinesUs: ReadonlyMap<string, number>): number | undefined {
  const { chain, index, touches, message } = statement;
  for (const { name } of touches) {
    const deadlineUs = deadlinesUs.get(name);
    if (deadlineUs === undefined || deadlineUs <= message.atUs) continue;
    const previous = chain.slice(Math.max(0, index - NEARBY_STATEMENTS), index).findLast((one) => usesKey(one, name));
    if (previous && !isWrite(previous) && !foundNothing(previous)) return (deadlineUs - message.atUs) / 1000;
  }
  return undefined;
}
