import { actor, type ActorSpec } from '../../../runtime/actor/actor.js';
import { isNodeId } from '../../../runtime/actor/address.js';
import { observe } from '../observations.js';
import { gossipOptions, type GossipOptions } from '../options.js';
import { announceSelf, onSuspicionDue } from './rumours.js';
import { startPeriodicTimers, onLeave, onLeaveBroadcast, onRejoin } from './leaving.js';
import { membershipMessages, type MembershipMessage } from './messages.js';
import { onAck, onNack, onNackDue, onPing, onPingReq, onProbeDue, onProbeTimedOut } from './probing.js';
import { MEMBERSHIP_ACTOR } from './sending.js';
import { onCorrection, onGossipDue, onRumours, onSync, onSyncDue } from './spreading.js';
import { newMembership, viewOf, type MembershipContext, type MembershipParams, type MembershipState } from './state.js';
import { firstIncarnationOf } from './table.js';
import { onTombstonesDue } from './tombstones.js';

/**
 * The maximum number of subscribers. Extra subscriptions are ignored. Subscribers are local actors, so there are
 * normally only a few.
 */
const SUBSCRIBERS_MAX = 64;

type Handler<M extends MembershipMessage> = (context: MembershipContext, state: MembershipState, message: M) => void;

/**
 * Wraps a message handler. If the handler changes the membership view, the wrapper notifies subscribers once
 * afterwards.
 */
function fromMember<M extends MembershipMessage>(handle: Handler<M>): Handler<M> {
  return (context, state, message) => {
    handle(context, state, message);
    if (!state.viewChanged) return;
    state.viewChanged = false;
    if (state.subscribers.length === 0) return;
    const view = viewOf(state);
    for (const subscriber of state.subscribers) context.send(subscriber, view);
  };
}

/** Wraps a timer handler so that it ignores messages from other actors. */
function fromSelf<M extends MembershipMessage>(handle: Handler<M>): Handler<M> {
  const handler = fromMember(handle);
  return (context, state, message) => {
    if (context.sender === context.self) handler(context, state, message);
  };
}

/**
 * A group member that runs SWIM (Das, Gupta, Motivala: SWIM: Scalable Weakly-consistent Infection-style Process Group
 * Membership Protocol, DSN 2002): probing (section 3.1), piggybacked dissemination (4.1), suspicion (4.2) and
 * round-robin probing (4.3). It adds Lifeguard's local health awareness, dynamic suspicion timeouts and buddy system
 * (DSN 2018).
 *
 * It stores nothing. Its incarnation number is derived from the node's, so a restart overrides all earlier claims about
 * it.
 */
export const membershipActor = actor(membershipMessages, {
  init: (params: MembershipParams): MembershipState => newMembership(params),
  start(context, state) {
    if (state.node !== context.node)
      throw new Error(`the gossip member was made for the node ${state.node}, but this node is ${context.node}`);
    state.incarnation = firstIncarnationOf(context.incarnation);
    // A late ack from before a restart must not match a new probe.
    state.sequence = state.incarnation;
    observe(context, { type: 'member-started', incarnation: state.incarnation });
    announceSelf(context, state);
    startPeriodicTimers(context, state);
  },
  on: {
    ping: fromMember(onPing),
    'ping-req': fromMember(onPingReq),
    ack: fromMember(onAck),
    nack: fromMember(onNack),
    rumours: fromMember(onRumours),
    correction: fromMember(onCorrection),
    sync: fromMember(onSync),
    leave: fromMember(onLeave),
    rejoin: fromMember(onRejoin),
    subscribe(context, state) {
      if (!state.subscribers.includes(context.sender)) {
        if (state.subscribers.length >= SUBSCRIBERS_MAX) return;
        state.subscribers.push(context.sender);
      }
      context.send(context.sender, viewOf(state));
    },
    'probe-due': fromSelf(onProbeDue),
    'probe-timed-out': fromSelf(onProbeTimedOut),
    'nack-due': fromSelf(onNackDue),
    'suspicion-due': fromSelf(onSuspicionDue),
    'gossip-due': fromSelf(onGossipDue),
    'sync-due': fromSelf(onSyncDue),
    'tombstones-due': fromSelf(onTombstonesDue),
    'left-told': fromSelf(onLeaveBroadcast),
  },
});

/** The argument of `membershipSpec`. Omitted options have their defaults. */
export type MembershipSettings = Omit<MembershipParams, 'options'> & { readonly options?: Partial<GossipOptions> };

/** Returns the spec of a node's membership actor. Throws if a seed or an option is invalid. */
export function membershipSpec({ node, seeds, options }: MembershipSettings): ActorSpec {
  if (!Array.isArray(seeds) || !seeds.every((seed) => typeof seed === 'string' && isNodeId(seed)))
    throw new TypeError(`membershipSpec: seeds must be an array of node ids, got ${JSON.stringify(seeds)}`);
  const params: MembershipParams = { node, seeds, options: gossipOptions(options ?? null) };
  return { name: MEMBERSHIP_ACTOR, definition: membershipActor, params };
}
