// The orders in which one piece of work is held at a statement while its rivals run.
import { conflicts, isWrite } from '../access/conflicts.js';
import { holdFault, type HoldParams, type Message } from '../faults/ordering/messages.js';
import { shortName, TIER, type Candidate } from './candidate.js';
import type { Statement, Timeline } from './timeline.js';
import { nameOf, NEARBY_STATEMENTS, roundOf, type Rivals, type Workload } from './workload.js';

/** A statement at which its work can be held, and the work that would run meanwhile. */
export class Place {
  readonly isConflict: boolean;
  /** The earlier statements of the same work, without the earlier rounds of a poll. */
  readonly earlier: readonly Statement[];

  constructor(
    readonly workload: Workload,
    readonly timeline: Timeline,
    readonly statement: Statement,
    readonly rivals: Rivals,
  ) {
    const { chain, index, work, shape } = statement;
    this.isConflict = this.conflictsWithRivals(statement);
    const earlier = chain.slice(Math.max(0, index - NEARBY_STATEMENTS), index);
    const isPoll = (one: Statement): boolean => work.kind === 'background' && one.shape === shape && !isWrite(one);
    this.earlier = earlier.slice(earlier.findLastIndex(isPoll) + 1);
  }

  conflictsWithRivals(statement: Statement): boolean {
    return this.rivals.statements.some((other) => conflicts(statement, other));
  }

  /** Whether a rival's statement conflicts with what the held work still has to do. */
  conflictsWithRest(other: Statement): boolean {
    return roundOf(this.statement).some((own) => conflicts(own, other));
  }

  /** Whether holding this statement would also hold the rivals. */
  isShared({ database, message }: Statement): boolean {
    const isOnIt = (other: Statement): boolean => other.message.connection === message.connection;
    return this.workload.options.pipelined.has(database) && this.rivals.statements.some(isOnIt);
  }

  /** The message to hold so that the rivals run after the earlier conflicts, and before the statement. */
  get gap(): Message {
    const { statement, earlier } = this;
    if (!this.isShared(statement)) return statement.message;
    const stop = earlier.findLast((one) => !this.isShared(one) || this.conflictsWithRivals(one));
    return stop?.reply ?? statement.message;
  }

  candidate(how: string, tier: number, faults: Candidate['faults'], detail = ''): Candidate {
    const { statement, rivals, workload } = this;
    const isEmpty = statement.work.kind !== 'request' && [this.earlier.at(-1), statement].map(foundNothing);
    const isRoutine = tier > TIER.first && workload.isRoutine(statement);
    const { concurrentRequests } = workload;
    // Where a test sends some requests together, the others usually set them up or check their result.
    const isAside =
      concurrentRequests.size > 0 &&
      ![statement.request, ...rivals.requests].some((one) => concurrentRequests.has(one?.id ?? ''));
    return {
      kind: 'order',
      description: `${nameOf(statement)} ${how.replace('%', () => shortName(statement))} ${rivals.names}`,
      group: JSON.stringify([how, statement.shape, detail, isEmpty, isRoutine || [nameOf(statement), rivals.names]]),
      tier: tier + Number(isRoutine) + (Number(isAside) + Math.max(0, rivals.requests.length - 1)) / 2,
      statement,
      faults,
    };
  }

  hold(message: Message, params: HoldParams = this.rivals.params, extraMs = 0): NonNullable<Candidate['faults']> {
    const forMs = Math.ceil(Math.min(this.rivals.forMs, this.workload.options.holdMaxMs) + extraMs);
    return [holdFault('hold', message, forMs, params)];
  }
}

function foundNothing(statement: Statement | undefined): boolean {
  return statement?.accesses.every(({ reply }) => reply?.isEmpty !== false) ?? true;
}

export function interruptionsAt(place: Place): readonly Candidate[] {
  const { statement, rivals, workload, earlier } = place;
  const { request, reply, work } = statement;
  const spare = place.candidate('held before % for', TIER.spare, place.hold(statement.message), 'spare');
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
  const isSplit = !workload.isRoutine(statement) && before.some((one) => !workload.isRoutine(one));
  const tier = isSplit ? TIER.first : TIER.second;
  const replyTier = isWrite(statement) || rivals.params.requests === undefined ? TIER.third : TIER.second;
  return [
    isSerial ? spare : place.candidate('held before % for', tier, place.hold(place.gap), before.at(-1)?.shape),
    // The application may keep the result in memory, or pass it on to another service.
    ...(reply && isVisible(statement) ? [place.candidate('held after % for', replyTier, place.hold(reply))] : []),
    ...(rivals.requests.length > 1 ? [] : [...lockExpiries(place, before), ...stalls(place, before)]),
  ];
}

/** Whether its effect is complete when it replies, because it is not in the middle of a transaction. */
export function isVisible({ accesses }: Statement): boolean {
  const { id, transaction } = accesses.at(-1)!;
  return transaction === undefined || transaction.last === id;
}

function usesKey({ touches }: Statement, key: string): boolean {
  return touches.some(({ kind, name }) => kind === 'key' && name === key);
}

/** Holds work that has taken a lock until the lock has expired, and then lets its rivals run. */
function lockExpiries(place: Place, before: readonly Statement[]): readonly Candidate[] {
  const { statement, workload, rivals } = place;
  if (!isWrite(statement) || workload.isRoutine(statement)) return [];
  const rest = statement.chain.slice(statement.index, statement.index + NEARBY_STATEMENTS);
  const lock = before
    .flatMap(({ accesses }) => accesses)
    .findLast(({ expiry, reply, shape }) => {
      if (expiry === undefined || reply?.isEmpty !== false) return false;
      return /\bNX\b/i.test(shape) || rest.some((one) => isWrite(one) && usesKey(one, expiry.key));
    });
  if (lock === undefined) return [];
  const { afterMs } = lock.expiry!;
  const aloneMs = Math.ceil(
    Math.max(0, afterMs - (place.gap.atUs - lock.sent.atUs) / 1000) + workload.options.settleMs,
  );
  const faults = place.hold(place.gap, { ...rivals.params, aloneMs }, aloneMs);
  const how = `held before % until a key has expired after ${afterMs} ms, and then for`;
  return [place.candidate(how, TIER.first, afterMs > workload.options.expiryMaxMs ? undefined : faults)];
}

/** A lease in a row has no lifetime that the search can read, so work that has claimed a row with a time waits as long as it may. */
function stalls(place: Place, before: readonly Statement[]): readonly Candidate[] {
  const { statement, workload, rivals, timeline } = place;
  const claim = before.find((one) => isWrite(one) && !workload.isRoutine(one) && !foundNothing(one) && storesTime(one));
  if (claim === undefined || !isWrite(statement) || workload.isRoutine(statement)) return [];
  if (!before.slice(before.indexOf(claim)).some(isVisible)) return [];
  const { holdMaxMs } = workload.options;
  // The last request usually checks that the background work is done.
  const lastUs = statement.work.kind === 'request' ? undefined : timeline.requests.at(-1)?.startUs;
  const leftMs = ((lastUs ?? Infinity) - statement.endUs) / 1000;
  const aloneMs = Math.floor(Math.min(holdMaxMs, leftMs > 0 ? leftMs / 2 : Infinity) - rivals.forMs);
  if (aloneMs < 1) return [];
  const faults = place.hold(place.gap, { ...rivals.params, aloneMs }, aloneMs);
  return [place.candidate('held before % until a lease may have expired, and then for', TIER.second, faults)];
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
