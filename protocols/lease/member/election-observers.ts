import type { AnyAddress } from '../../../runtime/actor/address.js';
import { watchClient, type KeyValue, type OperationResult, type WatchEvent } from '../../coordinator/index.js';
import type { LeaseAnswer } from '../client-messages.js';
import type { MemberObservation } from '../../../runtime/observations/lease.js';
import { failAll } from './client-requests.js';
import { electionPrefix } from './keys.js';
import { leaderOf } from './leadership.js';
import { readOwn } from './requests.js';
import type { ElectionObserver, Member, MemberContext } from './state.js';
import { startWatch, stopWatch } from './watches.js';

/*
 * etcd's `Election.Observe` (client/v3/concurrency/election.go). The member reads the candidates and then watches their
 * prefix; the oldest key is the leader. A new key is younger than all existing ones, so the leader's create revision
 * never decreases. Observing needs neither a session nor a candidacy.
 */

export function observeElection(context: MemberContext, member: Member, election: string): void {
  const client = context.sender;
  const before = findObserver(member, client, election);
  if (before !== undefined) return sendLastLeader(context, before);
  if (member.observers.size >= member.options.maxWatches) {
    const detail = `the limit of ${member.options.maxWatches} observed elections is reached; stop observing some`;
    return failAll(context, [context.replyTo()], election, 'invalid', detail);
  }
  member.counter += 1;
  const observer: ElectionObserver = {
    serial: member.counter,
    election,
    client,
    candidates: new Map(),
    reportedRevision: 0,
    reported: undefined,
    watchId: '',
  };
  member.observers.set(observer.serial, observer);
  watchClient(context, client);
  readCandidates(context, member, observer);
}

export function unobserveElection(context: MemberContext, member: Member, election: string): void {
  const observer = findObserver(member, context.sender, election);
  if (observer !== undefined) stopObserver(context, member, observer);
}

export function stopObserversOf(context: MemberContext, member: Member, client: AnyAddress): void {
  for (const observer of member.observers.values())
    if (observer.client === client) stopObserver(context, member, observer);
}

function stopObserver(context: MemberContext, member: Member, { watchId, serial }: ElectionObserver): void {
  stopWatch(context, member, watchId);
  member.observers.delete(serial);
}

function findObserver(member: Member, client: AnyAddress, election: string): ElectionObserver | undefined {
  for (const observer of member.observers.values()) {
    if (observer.client === client && observer.election === election) return observer;
  }
  return undefined;
}

function sendLastLeader(
  context: MemberContext,
  { election, client, reported: lastSent, reportedRevision }: ElectionObserver,
): void {
  if (lastSent === undefined) return;
  context.send<LeaseAnswer>(client, {
    type: 'leader-observed',
    election,
    leader: lastSent,
    revision: reportedRevision,
  });
}

/**
 * Reads the election's candidate keys when a client starts to observe. They are read again if the watch fails with
 * `compacted`.
 */
function readCandidates(context: MemberContext, member: Member, { serial, election }: ElectionObserver): void {
  readOwn(context, member, electionPrefix(member.options.namespace, election), { for: 'observation', serial });
}

export function handleObserverRead(
  context: MemberContext,
  member: Member,
  serial: number,
  revision: number,
  results: readonly OperationResult[],
): void {
  const observer = member.observers.get(serial);
  const [result] = results;
  if (observer === undefined || result?.kind !== 'range') return;
  observer.candidates = new Map(result.found.map((entry) => [entry.key, entry]));
  const prefix = electionPrefix(member.options.namespace, observer.election);
  observer.watchId = startWatch(context, member, { prefix }, revision + 1, { for: 'observation', serial });
  notifyIfChanged(context, member, observer, revision);
}

/** Applies the events of one revision. */
export function handleObserverEvents(
  context: MemberContext,
  member: Member,
  serial: number,
  revision: number,
  events: readonly WatchEvent[],
): void {
  const observer = member.observers.get(serial);
  if (observer === undefined) return;
  for (const { kind, entry } of events) {
    if (kind === 'put') observer.candidates.set(entry.key, entry);
    else observer.candidates.delete(entry.key);
  }
  notifyIfChanged(context, member, observer, revision);
}

export function restartObserver(context: MemberContext, member: Member, serial: number): void {
  const observer = member.observers.get(serial);
  if (observer !== undefined) readCandidates(context, member, observer);
}

/** Notifies the client if the leader or its value changed. `seenRevision` is the revision of the candidate list. */
function notifyIfChanged(
  context: MemberContext,
  member: Member,
  observer: ElectionObserver,
  seenRevision: number,
): void {
  const oldest = oldestOf(observer.candidates);
  if (oldest === undefined || !isChanged(oldest, observer)) return;
  const { election } = observer;
  const leader = leaderOf(oldest);
  observer.reported = leader;
  observer.reportedRevision = oldest.modRevision;
  const { token, candidate } = leader;
  const observed: MemberObservation = {
    type: 'leader-observed',
    observer: `${member.name}/o${observer.serial}`,
    election,
    token,
    candidate,
    key: oldest.key,
    revision: oldest.modRevision,
    seenRevision,
  };
  context.observe(observed);
  sendLastLeader(context, observer);
}

/**
 * Whether the client needs a notification, because the leader or its value has changed. Tokens are compared before
 * revisions. A new leader's key can have a lower mod revision than the previous leader's key.
 */
function isChanged(
  { createRevision, modRevision }: KeyValue,
  { reported: lastSent, reportedRevision }: ElectionObserver,
): boolean {
  const sentToken = lastSent?.token ?? 0;
  return createRevision > sentToken || (createRevision === sentToken && modRevision > reportedRevision);
}

function oldestOf(candidates: ReadonlyMap<string, KeyValue>): KeyValue | undefined {
  let oldest: KeyValue | undefined;
  for (const entry of candidates.values()) {
    if (oldest === undefined || entry.createRevision < oldest.createRevision) oldest = entry;
  }
  return oldest;
}
