import { isNodeId, nodeOf, type NodeId } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import { countUpdates, queueUpdate } from '../dissemination.js';
import { observe, observeStatus } from '../observations.js';
import { confirmationsExpected, confirmedTimeoutMs, suspicionTimeoutMs } from '../timing.js';
import { updateHealth } from './health.js';
import type { MembershipMessage, Rumour } from './messages.js';
import { groupSize, ownStatus, rumourOf, type Member, type MembershipContext, type MembershipState } from './state.js';
import { INCARNATION_MAX, isLive, classifyRumour, classifyRumourOfSelf, refutingIncarnation } from './table.js';
import { rememberGone } from './tombstones.js';

/** The maximum number of membership updates (rumours) processed per message. Further updates are ignored. */
export const RUMOURS_RECEIVED_MAX = 256;

/**
 * Applies the membership updates (rumours) in a message, plus the implicit update that the sender is alive in the
 * stated incarnation. Returns corrections for the sender: the newer state for every stale rumour.
 *
 * This is how a member learns that it was declared dead while it was unreachable. The member's next message carries an
 * outdated incarnation, the correction reports that the member is considered dead, and the member refutes that. Without
 * corrections the member would stay dead (memberlist issue 311).
 */
export function receiveRumours(
  context: MembershipContext,
  state: MembershipState,
  message: { readonly incarnation: number; readonly rumours: readonly Rumour[] },
): Rumour[] {
  const sender: Rumour = {
    member: nodeOf(context.sender),
    incarnation: message.incarnation,
    status: 'alive',
    accuser: '',
  };
  const corrections: Rumour[] = [];
  const receive = (rumour: Rumour): void => {
    const correction = applyRumour(context, state, rumour);
    if (correction !== undefined) corrections.push(correction);
  };
  const mustSend = applyRumour(context, state, sender);
  // `mustSend` is set if this node considers the sender suspect, dead or departed, or knows a newer incarnation of it.
  // Report that to the sender, but report a suspicion only if Lifeguard's buddy system is enabled.
  if (mustSend !== undefined && (mustSend.status !== 'suspect' || state.options.buddySystem))
    corrections.push(mustSend);
  const count = Math.min(message.rumours.length, RUMOURS_RECEIVED_MAX);
  for (let index = 0; index < count; index++) receive(message.rumours[index] as Rumour);
  return corrections;
}

/** Applies one membership update (rumour). If the update is stale, returns the newer update that overrides it. */
export function applyRumour(context: MembershipContext, state: MembershipState, rumour: Rumour): Rumour | undefined {
  if (!isNodeId(rumour.member) || rumour.incarnation < 0 || rumour.incarnation > INCARNATION_MAX) return undefined;
  if (rumour.member === state.node) return applyRumourOfSelf(context, state, rumour);
  // A member that has left gets no more updates, so it must not correct others from its stale view.
  if (state.hasLeft) return undefined;
  const known = state.members.get(rumour.member);
  switch (classifyRumour(known, rumour)) {
    case 'news':
      adopt(context, state, rumour);
      return undefined;
    case 'known':
      if (rumour.status === 'suspect') confirmSuspicion(context, state, rumour);
      return undefined;
    case 'stale':
      assert(known !== undefined, 'only a rumour about a known member can be stale');
      return rumourOf(state.node, rumour.member, known);
  }
}

function applyRumourOfSelf(context: MembershipContext, state: MembershipState, rumour: Rumour): Rumour | undefined {
  const verdict = classifyRumourOfSelf(ownStatus(state), rumour);
  if (verdict === 'true') return undefined;
  if (verdict === 'refute') {
    state.incarnation = refutingIncarnation(state.incarnation, rumour.incarnation);
    observe(context, {
      type: 'refuted',
      incarnation: state.incarnation,
      accused: rumour.incarnation,
      status: rumour.status,
      accuser: rumour.accuser,
    });
    if (rumour.status !== 'alive') updateHealth(context, state, 1);
    announceSelf(context, state);
  }
  return rumourOf(state.node, state.node, ownStatus(state));
}

/** Broadcasts this member's status (alive or left) with its current incarnation. */
export function announceSelf(context: MembershipContext, state: MembershipState): void {
  state.viewChanged = true;
  spread(context, state, rumourOf(state.node, state.node, ownStatus(state)));
}

function adopt(context: MembershipContext, state: MembershipState, rumour: Rumour): void {
  const member = memberNamed(context, state, rumour.member);
  if (member === undefined) return;
  endSuspicion(context, rumour.member, member);
  member.incarnation = rumour.incarnation;
  member.status = rumour.status;
  if (rumour.status === 'dead') state.dead.add(rumour.member);
  else state.dead.delete(rumour.member);
  if (isLive(rumour.status)) state.goneAtMs.delete(rumour.member);
  else rememberGone(context, state, rumour.member);
  state.viewChanged = true;
  observeStatus(context, rumour);
  if (rumour.status === 'suspect') startSuspicion(context, state, member, rumour);
  spread(context, state, rumour);
}

/** Returns a member's entry. An unknown member is added at a random position in the probe order. */
function memberNamed(context: MembershipContext, state: MembershipState, node: NodeId): Member | undefined {
  const known = state.members.get(node);
  if (known !== undefined) return known;
  if (groupSize(state) >= state.options.membersMax) {
    observe(context, { type: 'member-refused', member: node, membersMax: state.options.membersMax });
    return undefined;
  }
  const member: Member = { incarnation: 0, status: 'alive', suspicion: null };
  state.members.set(node, member);
  const place = context.random('probe-order').between(0, state.probeOrder.length);
  state.probeOrder.splice(place, 0, node);
  // Keep the probe cursor on the same member, so that no member is probed twice in this round.
  if (place < state.probeNext) state.probeNext++;
  return member;
}

function spread(context: MembershipContext, state: MembershipState, rumour: Rumour): void {
  queueUpdate(state.news, rumour.member, rumour);
  if (!context.hasTimer('gossip')) context.setTimer('gossip', state.options.gossipIntervalMs, { type: 'gossip-due' });
  assert(countUpdates(state.news) > 0, 'the rumour must be queued');
}

function suspicionTimer(member: NodeId): string {
  return `suspicion/${member}`;
}

export function startSuspicion(
  context: MembershipContext,
  state: MembershipState,
  member: Member,
  rumour: Rumour,
): void {
  const { suspicionMultiplier, suspicionMaxMultiplier, probeIntervalMs } = state.options;
  const minMs = suspicionTimeoutMs(suspicionMultiplier, groupSize(state), probeIntervalMs);
  member.suspicion = {
    startedAtMs: context.nowMs(),
    accusers: [rumour.accuser],
    confirmationsExpected: confirmationsExpected(suspicionMultiplier, groupSize(state)),
    minMs,
    maxMs: minMs * suspicionMaxMultiplier,
  };
  setSuspicionTimer(context, rumour, member);
}

/** Records an independent confirmation, which shortens the suspicion's total timeout (Lifeguard section IV-B). */
function confirmSuspicion(context: MembershipContext, state: MembershipState, rumour: Rumour): void {
  const member = state.members.get(rumour.member);
  const suspicion = member?.suspicion;
  if (member === undefined || suspicion === null || suspicion === undefined) return;
  if (suspicion.accusers.includes(rumour.accuser)) return;
  if (suspicion.accusers.length > suspicion.confirmationsExpected) return;
  suspicion.accusers.push(rumour.accuser);
  setSuspicionTimer(context, rumour, member);
  spread(context, state, rumour);
}

function setSuspicionTimer(context: MembershipContext, rumour: Rumour, { suspicion }: Member): void {
  assert(suspicion !== null, 'the member must be under suspicion');
  const confirmations = suspicion.accusers.length - 1;
  const timeoutMs = confirmedTimeoutMs(
    confirmations,
    suspicion.confirmationsExpected,
    suspicion.minMs,
    suspicion.maxMs,
  );
  const remainingMs = Math.max(0, Math.ceil(suspicion.startedAtMs + timeoutMs - context.nowMs()));
  const { member, incarnation } = rumour;
  context.setTimer(suspicionTimer(member), remainingMs, { type: 'suspicion-due', member, incarnation });
  observe(context, { type: 'suspicion-timed', member, incarnation, confirmations, timeoutMs, remainingMs });
}

export function endSuspicion(context: MembershipContext, node: NodeId, member: Member): void {
  if (member.suspicion === null) return;
  member.suspicion = null;
  context.cancelTimer(suspicionTimer(node));
}

/** Declares a member dead when its suspicion expires without a refutation (SWIM section 4.2, `Confirm`). */
export function onSuspicionDue(
  context: MembershipContext,
  state: MembershipState,
  due: Extract<MembershipMessage, { type: 'suspicion-due' }>,
): void {
  const member = state.members.get(due.member);
  if (member?.status !== 'suspect' || member.incarnation !== due.incarnation) return;
  applyRumour(context, state, {
    member: due.member,
    incarnation: due.incarnation,
    status: 'dead',
    accuser: state.node,
  });
}
