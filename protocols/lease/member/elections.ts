import type { AnyAddress } from '../../../runtime/actor/address.js';
import type { ReplyTo } from '../../../runtime/actor/context.js';
import {
  watchClient,
  type Compare,
  type CoordinatorAnswer,
  type KeyValue,
  type Operation,
  type OperationResult,
  type WatchEvent,
} from '../../coordinator/index.js';
import { compareOutOf, type Outcome } from '../../store/index.js';
import type { LeaseAnswer } from '../client-messages.js';
import type { MemberObservation } from '../../../runtime/observations/lease.js';
import { candidacyKey, electionPrefix } from './keys.js';
import { executeOwn, readOwn } from './requests.js';
import { liveSession, type Candidacy, type LiveSession, type Member, type MemberContext } from './state.js';
import { startWatch, stopWatch } from './watches.js';

/*
 * Elections as in etcd's client library (concurrency/election.go). Each candidate puts a key under the election's
 * prefix, attached to its session lease. The oldest key wins, and the other candidates watch until all older keys are
 * gone.
 *
 * Before it claims leadership, a candidate reads the keys to confirm that its own still exists and is the oldest. It
 * also checks by its own clock that its lease has not expired. The key's create revision is the fencing token, and is
 * higher than the token of every earlier leader.
 */

function notify(context: MemberContext, to: AnyAddress, answer: CoordinatorAnswer): void {
  context.send(to, answer);
}

function observe(context: MemberContext, observation: MemberObservation): void {
  context.observe(observation);
}

export function guardOf(candidacy: { readonly key: string; readonly token: number }): Compare {
  return { key: candidacy.key, target: 'create', operator: '=', operand: candidacy.token };
}

/** @param isTry If true, wins only if the election is free, and otherwise replies `locked` instead of waiting. */
export function campaign(
  context: MemberContext,
  member: Member,
  election: string,
  candidate: string,
  isTry = false,
): void {
  const client = context.sender;
  const existing = member.candidacies.get(election);
  const waits = isTry && existing !== undefined && existing.phase !== 'elected' && !existing.isTry;
  if (existing !== undefined && (existing.client !== client || waits)) {
    const detail = `${existing.client} is already a candidate for "${election}" on this node; it must resign first`;
    context.reply<CoordinatorAnswer>({ type: 'failed', requestId: election, error: 'invalid', detail });
  } else if (existing === undefined) {
    const candidacy = newCandidacy(election, client, candidate, isTry);
    member.candidacies.set(election, candidacy);
    watchClient(context, client);
    enter(context, member, candidacy);
  } else if (existing.phase === 'elected') {
    notifyElected(context, member, existing);
  }
}

function newCandidacy(election: string, client: AnyAddress, candidate: string, isTry: boolean): Candidacy {
  return {
    election,
    client,
    candidate,
    isTry,
    serial: 0,
    phase: 'waiting-for-session',
    key: '',
    leaseId: '',
    token: 0,
    queue: new Map(),
    watchId: '',
  };
}

/**
 * Writes a new candidate key, attached to the current session lease. If there is no session, a campaign waits for the
 * next session and a try-lock fails.
 */
function enter(context: MemberContext, member: Member, candidacy: Candidacy): void {
  stopWatch(context, member, candidacy.watchId);
  member.counter += 1;
  const session = liveSession(member);
  if (candidacy.isTry && (session === undefined || candidacy.serial > 0)) {
    return endTry(context, member, candidacy);
  }
  Object.assign(candidacy, { serial: member.counter, token: 0, queue: new Map(), watchId: '', key: '', leaseId: '' });
  if (session === undefined) {
    candidacy.phase = 'waiting-for-session';
    return;
  }
  const { election, candidate, serial } = candidacy;
  const key = candidacyKey(member.options.namespace, election, session.leaseId, serial);
  Object.assign(candidacy, { phase: 'entering', key, leaseId: session.leaseId });
  const then: Operation[] = [
    { kind: 'put', key, value: candidate, leaseId: session.leaseId },
    { kind: 'range', prefix: electionPrefix(member.options.namespace, election), limit: 0 },
  ];
  const command = (requestId: string) => ({ kind: 'txn', requestId, compare: [], then, else: [] }) as const;
  executeOwn(context, member, command, { for: 'entry', election, serial });
}

/** Fails a try-lock because there is no session, or the session ended before the result was known. */
function endTry(context: MemberContext, member: Member, { election, client }: Candidacy): void {
  member.candidacies.delete(election);
  const detail = `cannot lock "${election}" without a session with the store; try again`;
  notify(context, client, { type: 'failed', requestId: election, error: 'unavailable', detail });
}

export function enterWaiting(context: MemberContext, member: Member): void {
  for (const candidacy of member.candidacies.values()) {
    if (candidacy.phase === 'waiting-for-session') enter(context, member, candidacy);
  }
}

function present(member: Member, election: string, serial: number): Candidacy | undefined {
  const candidacy = member.candidacies.get(election);
  return candidacy?.serial === serial ? candidacy : undefined;
}

/** Handles the outcome of putting a candidate key. Returns false if the session's lease is gone. */
export function handleEntryOutcome(
  context: MemberContext,
  member: Member,
  election: string,
  serial: number,
  outcome: Outcome,
): boolean {
  const candidacy = present(member, election, serial);
  if (outcome.kind !== 'txn-done') {
    if (outcome.kind === 'failed' && outcome.error === 'lease-not-found') return false;
    if (candidacy !== undefined) failCandidacy(context, member, candidacy, outcome);
    return true;
  }
  const session = liveSession(member);
  if (session === undefined) return true;
  const key = candidacyKey(member.options.namespace, election, session.leaseId, serial);
  const keys = keysOf(outcome.results[1]);
  // If the key was written a second time after a lost response, it keeps its original create revision.
  const token = keys.find((entry) => entry.key === key)?.createRevision ?? outcome.revision;
  if (candidacy === undefined) {
    // The candidate withdrew while the request was in flight.
    deleteOwnKey(context, member, { election, key, token }, []);
    return true;
  }
  candidacy.token = token;
  if (candidacy.isTry && findOlder(keys, candidacy) !== undefined) withdrawTry(context, member, candidacy, keys);
  else joinQueue(context, member, candidacy, outcome.revision, keys);
  return true;
}

/** Returns the oldest key, unless it is the candidate's own. */
function findOlder(keys: readonly KeyValue[], { token }: Candidacy): KeyValue | undefined {
  const older = keys.filter(({ createRevision }) => createRevision < token);
  return older.toSorted((a, b) => a.createRevision - b.createRevision)[0];
}

/**
 * Fails a try-lock that found an older candidate key. Deletes the try-lock's own key, which would otherwise block later
 * candidates.
 */
function withdrawTry(context: MemberContext, member: Member, candidacy: Candidacy, keys: readonly KeyValue[]): void {
  const { election, client } = candidacy;
  member.candidacies.delete(election);
  deleteOwnKey(context, member, candidacy, []);
  const token = findOlder(keys, candidacy)?.createRevision ?? 0;
  context.send<LeaseAnswer>(client, { type: 'locked', election, token });
}

function failCandidacy(context: MemberContext, member: Member, candidacy: Candidacy, outcome: Outcome): void {
  member.candidacies.delete(candidacy.election);
  const detail = outcome.kind === 'failed' ? outcome.detail : `unexpected response from the store: ${outcome.kind}`;
  notify(context, candidacy.client, { type: 'failed', requestId: candidacy.election, error: 'invalid', detail });
}

function keysOf(result: OperationResult | undefined): readonly KeyValue[] {
  return result?.kind === 'range' ? result.found : [];
}

/** Starts watching the election's keys for changes after `revision`. `keys` are the candidate keys at that revision. */
function joinQueue(
  context: MemberContext,
  member: Member,
  candidacy: Candidacy,
  revision: number,
  keys: readonly KeyValue[],
): void {
  const { election, serial } = candidacy;
  candidacy.queue = new Map(keys.map((entry) => [entry.key, entry.createRevision]));
  const owner = { for: 'candidacy', election, serial } as const;
  candidacy.watchId = startWatch(
    context,
    member,
    { prefix: electionPrefix(member.options.namespace, election) },
    revision + 1,
    owner,
  );
  if (candidacy.phase === 'elected') return;
  candidacy.phase = 'queued';
  considerClaim(context, member, candidacy);
}

function considerClaim(context: MemberContext, member: Member, candidacy: Candidacy): void {
  if (candidacy.phase !== 'queued') return;
  for (const [key, createRevision] of candidacy.queue) {
    if (key !== candidacy.key && createRevision < candidacy.token) return;
  }
  candidacy.phase = 'checking';
  const { election, serial } = candidacy;
  readOwn(context, member, electionPrefix(member.options.namespace, election), { for: 'check', election, serial });
}

/** Whether the candidate's key exists, has the expected create revision, and is the oldest. */
function isOwner(keys: readonly KeyValue[], candidacy: Candidacy): boolean {
  const own = keys.find((entry) => entry.key === candidacy.key);
  if (own === undefined || own.createRevision !== candidacy.token) return false;
  return keys.every((entry) => entry === own || entry.createRevision > own.createRevision);
}

/**
 * Handles the response to a leadership check. If the candidate's key is the oldest, the candidate becomes leader. A
 * delayed response is still valid, because no older key can appear later. The candidate's key lasts as long as the
 * session lease, and this function checks the lease against the local clock.
 */
export function handleLeadershipCheck(
  context: MemberContext,
  member: Member,
  election: string,
  serial: number,
  revision: number,
  results: readonly OperationResult[],
): void {
  const candidacy = present(member, election, serial);
  const session = liveSession(member);
  if (candidacy?.phase !== 'checking' || session?.leaseId !== candidacy.leaseId) return;
  const keys = keysOf(results[0]);
  if (isOwner(keys, candidacy)) return claim(context, member, session, candidacy, revision);
  candidacy.phase = 'queued';
  // The candidate's key is missing, because another client deleted it or revoked the session lease. Campaign again with
  // a new key. If the lease was revoked, that write fails and ends the session.
  if (!keys.some((entry) => entry.key === candidacy.key)) enter(context, member, candidacy);
}

function claim(
  context: MemberContext,
  member: Member,
  session: LiveSession,
  candidacy: Candidacy,
  checkedRevision: number,
): void {
  const { election, token, candidate, key } = candidacy;
  candidacy.phase = 'elected';
  const { leaseId } = session;
  observe(context, { type: 'elected', election, token, candidate, key, leaseId, checkedRevision });
  notifyElected(context, member, candidacy);
}

function notifyElected(context: MemberContext, member: Member, candidacy: Candidacy): void {
  const { election, token, client } = candidacy;
  const guard = compareOutOf(member.options.namespace, guardOf(candidacy));
  notify(context, client, { type: 'elected', election, token, guard });
}

export function handleElectionEvents(
  context: MemberContext,
  member: Member,
  election: string,
  serial: number,
  events: readonly WatchEvent[],
): void {
  const candidacy = present(member, election, serial);
  if (candidacy === undefined) return;
  for (const { kind, entry } of events) {
    if (kind === 'put') candidacy.queue.set(entry.key, entry.createRevision);
    else candidacy.queue.delete(entry.key);
  }
  if (!candidacy.queue.has(candidacy.key)) loseKey(context, member, candidacy);
  else considerClaim(context, member, candidacy);
}

function loseKey(context: MemberContext, member: Member, candidacy: Candidacy): void {
  if (candidacy.phase === 'elected') depose(context, member, candidacy, 'key-gone');
  else enter(context, member, candidacy);
}

function depose(context: MemberContext, member: Member, candidacy: Candidacy, reason: string): void {
  const { election, token, client } = candidacy;
  stopWatch(context, member, candidacy.watchId);
  member.candidacies.delete(election);
  observe(context, { type: 'deposed', election, token, reason });
  notify(context, client, { type: 'deposed', election, token });
}

/** Runs when the election's watch fails with `compacted`. Reads the candidate keys again and restarts the watch. */
export function refreshQueue(context: MemberContext, member: Member, election: string, serial: number): void {
  const candidacy = present(member, election, serial);
  if (candidacy === undefined) return;
  candidacy.watchId = '';
  readOwn(context, member, electionPrefix(member.options.namespace, election), { for: 'refresh', election, serial });
}

export function handleQueueRefresh(
  context: MemberContext,
  member: Member,
  election: string,
  serial: number,
  revision: number,
  results: readonly OperationResult[],
): void {
  const candidacy = present(member, election, serial);
  if (candidacy === undefined) return;
  const keys = keysOf(results[0]);
  const keyExists = keys.some((entry) => entry.key === candidacy.key && entry.createRevision === candidacy.token);
  if (keyExists) joinQueue(context, member, candidacy, revision, keys);
  else loseKey(context, member, candidacy);
}

/**
 * Resigns leadership, given its token, or withdraws a waiting candidate, given token 0. Any other token is stale and
 * has no effect.
 */
export function resign(context: MemberContext, member: Member, election: string, token: number): void {
  const reply = context.replyTo();
  const candidacy = member.candidacies.get(election);
  const isPresent =
    candidacy !== undefined && (candidacy.phase === 'elected' ? token === candidacy.token : token === 0);
  if (isPresent && candidacy.client === context.sender) withdraw(context, member, candidacy, [reply]);
  else context.answer<CoordinatorAnswer>(reply, { type: 'resigned', election });
}

/** Withdraws all candidacies of a terminated client. The member's session would otherwise keep them alive. */
export function withdrawClient(context: MemberContext, member: Member, client: AnyAddress): void {
  for (const candidacy of member.candidacies.values())
    if (candidacy.client === client) withdraw(context, member, candidacy, []);
}

function withdraw(context: MemberContext, member: Member, candidacy: Candidacy, replies: ReplyTo[]): void {
  const { election, token } = candidacy;
  stopWatch(context, member, candidacy.watchId);
  member.candidacies.delete(election);
  if (candidacy.phase === 'elected') observe(context, { type: 'resigned', election, token });
  if (token > 0 && liveSession(member)?.leaseId === candidacy.leaseId)
    deleteOwnKey(context, member, candidacy, replies);
  else for (const reply of replies) context.answer<CoordinatorAnswer>(reply, { type: 'resigned', election });
}

/**
 * Deletes a candidate key only if its create revision matches, so that a delayed request cannot depose a later leader.
 */
function deleteOwnKey(
  context: MemberContext,
  member: Member,
  candidacy: { readonly election: string; readonly key: string; readonly token: number },
  replies: ReplyTo[],
): void {
  const { election, key } = candidacy;
  const compare = [guardOf(candidacy)];
  const then: Operation[] = [{ kind: 'delete', key }];
  const command = (requestId: string) => ({ kind: 'txn', requestId, compare, then, else: [] }) as const;
  executeOwn(context, member, command, { for: 'resignation', election, replies });
}

/** Handles the end of the session. Leaders are deposed, and waiting candidates campaign again in the next session. */
export function endCandidacies(context: MemberContext, member: Member): void {
  for (const candidacy of [...member.candidacies.values()]) {
    if (candidacy.phase === 'elected') depose(context, member, candidacy, 'session-lost');
    else enter(context, member, candidacy);
  }
}
