import type { AnyAddress, NodeId } from '../../../runtime/actor/address.js';
import { watchClient, type CoordinatorAnswer, type OperationResult, type WatchEvent } from '../../coordinator/index.js';
import type { Outcome } from '../../store/index.js';
import { memberKey, memberOfKey, membersPrefix } from './keys.js';
import { executeOwn, readOwn } from './requests.js';
import type { LiveSession, Member, MemberContext } from './state.js';
import { startWatch } from './watches.js';

/**
 * Writes the member's key, attached to the session lease, so that other members see this member until the session ends.
 */
export function register(context: MemberContext, member: Member, session: LiveSession): void {
  const key = memberKey(member.options.namespace, context.node);
  const value = { incarnation: context.incarnation };
  session.registeredRevision = 0;
  executeOwn(
    context,
    member,
    (requestId) => ({
      kind: 'txn',
      requestId,
      compare: [],
      then: [
        { kind: 'get', key },
        { kind: 'put', key, value, leaseId: session.leaseId },
      ],
      else: [],
    }),
    { for: 'registration' },
  );
}

/**
 * Handles the outcome of writing the member's key. Returns false if the session's lease is gone. Revokes any lease that
 * this node held before it restarted, so that other members need not wait for that lease to expire.
 */
export function handleRegistration(context: MemberContext, member: Member, outcome: Outcome): boolean {
  const { session } = member;
  if (outcome.kind !== 'txn-done') return outcome.kind === 'failed' && outcome.error !== 'lease-not-found';
  if (session.phase !== 'live') return true;
  session.registeredRevision = outcome.revision;
  const [before] = outcome.results;
  const earlier = before?.kind === 'get' ? (before.found?.leaseId ?? '') : '';
  if (earlier !== '' && earlier !== session.leaseId) endLease(context, member, earlier);
  return true;
}

/** Revokes the lease of an earlier session. This is best effort, since the lease expires anyway. */
export function endLease(context: MemberContext, member: Member, leaseId: string): void {
  const { giveUpAfterMs } = member.options;
  const command = (requestId: string) => ({ kind: 'lease-revoke', requestId, leaseId }) as const;
  executeOwn(context, member, command, { for: 'clean-up' }, giveUpAfterMs);
}

export function readMembers(context: MemberContext, member: Member): void {
  readOwn(context, member, membersPrefix(member.options.namespace), { for: 'roll-call' });
}

export function handleMembersRead(
  context: MemberContext,
  member: Member,
  revision: number,
  results: readonly OperationResult[],
): void {
  const { membership, options } = member;
  const [found] = results;
  const entries = found?.kind === 'range' ? found.found : [];
  const before = membership.alive;
  const alive = new Set(entries.map(({ key }) => memberOfKey(options.namespace, key)));
  membership.alive = alive;
  startWatch(context, member, { prefix: membersPrefix(options.namespace) }, revision + 1, { for: 'membership' });
  for (const reply of membership.asked.splice(0)) context.answer(reply, membersAnswer(member));
  if (before === undefined) return;
  // This is a reload after the membership watch failed. Handle any changes that happened while there was no watch.
  const own = entries.find(({ key }) => key === memberKey(options.namespace, context.node));
  repairOwnKey(context, member, own === undefined ? 'delete' : 'put', own?.leaseId ?? '', own?.modRevision ?? revision);
  if (member.members.some((node) => before.has(node) !== alive.has(node))) notifyListeners(context, member);
}

export function handleMemberEvents(context: MemberContext, member: Member, events: readonly WatchEvent[]): void {
  const { alive } = member.membership;
  if (alive === undefined) return;
  let isChanged = false;
  for (const { kind, entry } of events) {
    const node = memberOfKey(member.options.namespace, entry.key);
    if (alive.has(node) !== (kind === 'put')) isChanged = true;
    if (kind === 'put') alive.add(node);
    else alive.delete(node);
    if (node === context.node) repairOwnKey(context, member, kind, entry.leaseId, entry.modRevision);
  }
  if (isChanged) notifyListeners(context, member);
}

function notifyListeners(context: MemberContext, member: Member): void {
  for (const listener of member.membership.listeners) context.send(listener, membersAnswer(member));
}

/** Registers again if a delayed request from an earlier session has overwritten or deleted the member key. */
function repairOwnKey(
  context: MemberContext,
  member: Member,
  kind: WatchEvent['kind'],
  leaseId: string,
  modRevision: number,
): void {
  const { session } = member;
  if (session.phase !== 'live' || session.registeredRevision === 0) return;
  if (modRevision <= session.registeredRevision) return;
  if (kind === 'put' && leaseId === session.leaseId) return;
  register(context, member, session);
}

export function watchMembers(context: MemberContext, member: Member, client: AnyAddress): void {
  const { membership } = member;
  membership.listeners.add(client);
  watchClient(context, client);
  if (membership.alive === undefined) membership.asked.push(context.replyTo());
  else context.reply(membersAnswer(member));
}

function membersAnswer(member: Member): CoordinatorAnswer {
  const { alive } = member.membership;
  const isAlive = (node: NodeId): boolean => alive?.has(node) ?? false;
  return { type: 'members', members: member.members.map((node) => ({ node, alive: isAlive(node) })) };
}
