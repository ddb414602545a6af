// The orders in which work is held until a lock, a lease or a cached value has expired.
import { conflicts, isWrite } from '../access/conflicts.js';
import { holdFault } from '../ordering/messages.js';
import { shortName, TIER, type Candidate } from './candidate.js';
import { foundNothing, isVisible, type Place } from './place.js';
import type { Statement, Timeline } from './timeline.js';
import { nameOf, NEARBY_STATEMENTS, roundOf, type Workload } from './workload.js';

export function expiriesAt(place: Place): readonly Candidate[] {
  if (!place.isConflict || !isWrite(place.statement) || place.rivals.requests.length > 1) return [];
  const before = place.earlier.filter((one) => place.conflictsWithRivals(one));
  return [...lockExpiries(place, before), ...stalls(place, before)];
}

function usesKey({ touches }: Statement, key: string): boolean {
  return touches.some(({ kind, name }) => kind === 'key' && name === key);
}

/** Holds work that has taken a lock until the lock has expired, and then lets its rivals run. */
function lockExpiries(place: Place, before: readonly Statement[]): readonly Candidate[] {
  const { statement, workload, rivals } = place;
  const release = (key: string, among: readonly Statement[]): Statement | undefined =>
    among.find((one) => isWrite(one) && usesKey(one, key));
  const lock = before
    .flatMap(({ accesses }) => accesses)
    .findLast(({ expiry, reply, shape }) => {
      if (expiry === undefined || reply?.isEmpty !== false) return false;
      return /\bNX\b/i.test(shape) || release(expiry.key, roundOf(statement)) !== undefined;
    });
  if (lock === undefined) return [];
  const { key, afterMs } = lock.expiry!;
  const since = before.filter(({ message }) => message.atUs > lock.sent.atUs);
  if (release(key, since) !== undefined && release(key, roundOf(statement)) === undefined) return [];
  const aloneMs = Math.ceil(
    Math.max(0, afterMs - (place.gap.atUs - lock.sent.atUs) / 1000) + workload.options.settleMs,
  );
  const how = `held before % until a key has expired after ${afterMs} ms, and then`;
  if (afterMs > workload.options.expiryMaxMs) return [place.candidate(`${how} while & can run`, TIER.first, undefined)];
  const whole = place.candidate(`${how} while & can run`, TIER.first, place.hold(place.gap, { aloneMs }));
  // A late release can free the lock that the rival has taken since.
  const usesLock = (one: Statement): boolean => usesKey(one, key);
  const locked = rivals.last.slice(rivals.last.findIndex(usesLock) + 1, rivals.last.findLastIndex(usesLock));
  const inside = locked.find((one) => isWrite(one) && since.some((own) => conflicts(own, one))) ?? locked[0];
  if (!usesLock(statement) || inside === undefined) return [whole];
  const faults = place.handOver(place.earlier.at(-1)!, inside, { aloneMs });
  return [whole, place.candidate(`${how} in the middle of &`, TIER.first, faults)];
}

/** A lease in a row has no lifetime that the search can read, so work that has claimed a row with a time waits as long as it may. */
function stalls(place: Place, before: readonly Statement[]): readonly Candidate[] {
  const { statement, workload, rivals, timeline } = place;
  const claim = before.find((one) => isWrite(one) && !workload.isRoutine(one) && !foundNothing(one) && storesTime(one));
  if (claim === undefined || workload.isRoutine(statement)) return [];
  if (!before.slice(before.indexOf(claim)).some(isVisible)) return [];
  const { holdMaxMs } = workload.options;
  // The last request usually checks that the background work is done.
  const lastUs = statement.work.kind === 'request' ? undefined : timeline.requests.at(-1)?.startUs;
  const leftMs = ((lastUs ?? Infinity) - statement.endUs) / 1000;
  const aloneMs = Math.floor(Math.min(holdMaxMs, leftMs > 0 ? leftMs / 2 : Infinity) - rivals.forMs);
  if (aloneMs < 1) return [];
  const faults = place.hold(place.gap, { aloneMs });
  return [
    place.candidate('held before % until a lease may have expired, and then while & can run', TIER.second, faults),
  ];
}

function storesTime({ accesses }: Statement): boolean {
  return accesses.some(({ text }) => /now\(\)|_timestamp\b|\d{4}-\d\d-\d\dT|\b1\d{12}\b/i.test(text));
}

/** Lets a key expire between two commands of one piece of work that both use it. */
export function expiriesOf({ statements }: Timeline, { options }: Workload): readonly Candidate[] {
  const deadlinesUs = new Map<string, number>();
  return statements.flatMap((statement): Candidate[] => {
    const { chain, index, touches, accesses, message } = statement;
    const earlier = chain.slice(Math.max(0, index - NEARBY_STATEMENTS), index);
    const wasRead = (key: string): boolean => {
      const previous = earlier.findLast((one) => usesKey(one, key));
      return previous !== undefined && !isWrite(previous) && !foundNothing(previous);
    };
    const key = touches.find(({ name }) => (deadlinesUs.get(name) ?? 0) > message.atUs && wasRead(name))?.name;
    const leftMs = key === undefined ? Infinity : (deadlinesUs.get(key)! - message.atUs) / 1000;
    for (const { expiry } of accesses) if (expiry) deadlinesUs.set(expiry.key, message.atUs + expiry.afterMs * 1000);
    if (leftMs > options.expiryMaxMs) return [];
    const aloneMs = Math.ceil(leftMs + options.settleMs);
    const description = `${nameOf(statement)} held before ${shortName(statement)} until the key has expired`;
    const faults = [holdFault('hold', message, aloneMs, { aloneMs })];
    return [{ kind: 'order', description, group: description, tier: TIER.first, statement, faults }];
  });
}
