import { nodeOf, type AnyAddress, type NodeId } from '../../../runtime/actor/address.js';
import { assert } from '../../../runtime/assert.js';
import type { StoreRequest } from '../messages.js';
import type { Member, MemberContext } from './state.js';

/*
 * Server selection for a replicated store. Requests go to the leader: a follower redirects the member to the leader,
 * and a server that does not respond is skipped. Any server that is up and knows a leader can serve watches, so members
 * spread their watches across servers. Revisions are the same on all servers, so a member can switch servers at any
 * time.
 */

/**
 * A server acknowledges each `store-watch` message immediately. After this many unacknowledged messages, the member
 * switches its watches to another server.
 */
const ROUNDS_MISSED_MAX = 3;

export function leadingServer({ servers }: Member): AnyAddress {
  return addressAt(servers.addresses, servers.leading);
}

/** Returns the address to send a request to. Writes go to the `changesBy` actor if one is configured. */
export function addresseeOf(member: Member, { type }: StoreRequest): AnyAddress {
  return (type === 'store-execute' ? member.servers.changesBy : undefined) ?? leadingServer(member);
}

export function watchingServer({ servers }: Member): AnyAddress {
  return addressAt(servers.addresses, servers.watching);
}

function addressAt(addresses: readonly AnyAddress[], index: number): AnyAddress {
  const address = addresses[index];
  assert(address !== undefined, 'the server index must be in range');
  return address;
}

/** Picks the server that initially serves this member's watches, so that the members are spread across the servers. */
export function spreadWatches(context: MemberContext, { servers, members }: Member): void {
  servers.watching = Math.max(0, members.indexOf(context.node)) % servers.addresses.length;
  servers.watchHeardMs = context.nowMs();
}

export function recordResponse(context: MemberContext, member: Member): void {
  if (context.sender !== leadingServer(member)) return;
  member.servers.heardMs = context.nowMs();
  member.servers.hops = 0;
}

/**
 * Handles a request that was sent at `sentMs` and got no response. Switches to the next server if the current server
 * has not responded to anything since then.
 */
export function rotateIfSilent(context: MemberContext, member: Member, sentMs: number): void {
  if (member.servers.addresses.length > 1 && member.servers.heardMs < sentMs) tryNext(context, member);
}

function tryNext(context: MemberContext, { servers }: Member): void {
  servers.leading = (servers.leading + 1) % servers.addresses.length;
  servers.heardMs = context.nowMs();
}

/**
 * Handles a redirect. Returns true if in-flight requests should be resent to the named leader immediately. If no leader
 * is named or the redirects form a loop, the next retry goes to the next server instead.
 */
export function followRedirection(context: MemberContext, member: Member, leader: NodeId): boolean {
  const { servers } = member;
  if (context.sender !== leadingServer(member)) return false;
  const named = servers.addresses.findIndex((address) => nodeOf(address) === leader);
  servers.hops += 1;
  if (named < 0 || named === servers.leading || servers.hops > servers.addresses.length) {
    tryNext(context, member);
    return false;
  }
  servers.leading = named;
  servers.heardMs = context.nowMs();
  return true;
}

/**
 * Handles the acknowledgement of a `store-watch` message. If the server knows a leader, it counts as healthy and keeps
 * serving this member's watches.
 */
export function recordWatchAck(context: MemberContext, member: Member, leader: NodeId): void {
  if (leader !== '' && context.sender === watchingServer(member)) member.servers.watchHeardMs = context.nowMs();
}

/**
 * Switches the watches to the next server if the current server has not responded for too long. Returns true if the
 * server changed.
 */
export function changesWatching(context: MemberContext, { servers, options }: Member): boolean {
  const silentMs = context.nowMs() - servers.watchHeardMs;
  if (servers.addresses.length === 1 || silentMs <= ROUNDS_MISSED_MAX * options.roundEveryMs) return false;
  servers.watching = (servers.watching + 1) % servers.addresses.length;
  servers.watchHeardMs = context.nowMs();
  return true;
}
