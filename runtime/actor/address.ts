import type { Message } from '../schema/data.js';

/** A node's name, unique in its cluster. It may contain letters, digits, `-`, `_` and `.`. */
export type NodeId = string;

declare const understands: unique symbol;

/**
 * An actor's address: `node/actor`, or `node/actor/child` for a child. The same string works within a node, between
 * threads and over TCP. `M` is the type of the messages that the actor accepts, so sending any other message is a
 * compile error.
 */
export type Address<M extends Message = never> = string & { readonly [understands]?: (message: M) => void };

/** Any address, typed or not. */
export type AnyAddress = string;

/** An address with no message type, to which any message can be sent. A typed `Address` is not assignable to it. */
export type UntypedAddress = string & { readonly [understands]?: never };

/** Builds an address such as `n1/counter`. Pass the message type as a type argument to have sends type-checked. */
export function addressOf(node: NodeId, actorPath: string): UntypedAddress;
export function addressOf<M extends Message>(node: NodeId, actorPath: string): Address<M>;
export function addressOf(node: NodeId, actorPath: string): string {
  return `${node}/${actorPath}`;
}

/** Returns the node id in an address: `n1` for `n1/counter`. */
export function nodeOf(address: AnyAddress): NodeId {
  const slash = address.indexOf('/');
  return slash < 0 ? address : address.slice(0, slash);
}

/**
 * Returns `<node>.local`. This is the node id in the addresses of local clients. A local client, such as the control
 * socket, runs in the node's process but is not an actor.
 */
export function localEdgeOf(node: NodeId): NodeId {
  return `${node}.local`;
}

/** Whether the address belongs to an actor on the node or to a client in the node's process. */
export function isWithin(node: NodeId, address: AnyAddress): boolean {
  const from = nodeOf(address);
  return from === node || from === localEdgeOf(node);
}

/** Returns the actor path in an address: `counter` for `n1/counter`. */
export function actorPathOf(address: AnyAddress): string {
  return address.slice(address.indexOf('/') + 1);
}

const NODE_ID_PATTERN = '[A-Za-z0-9][A-Za-z0-9._-]{0,63}';
const NODE_ID = new RegExp(`^${NODE_ID_PATTERN}$`);
const ADDRESS = new RegExp(`^${NODE_ID_PATTERN}/.`, 's');

/** Whether the string is a valid node id: a letter or digit, followed by up to 63 letters, digits, `.`, `_` or `-`. */
export function isNodeId(text: string): boolean {
  return NODE_ID.test(text);
}

/** The maximum length of an address, in characters. */
export const LONGEST_ADDRESS = 512;

/**
 * Whether the string is a valid address: a node id, a slash and an actor path, at most `LONGEST_ADDRESS` characters in
 * total.
 */
export function isAddress(text: string): boolean {
  return text.length <= LONGEST_ADDRESS && ADDRESS.test(text);
}
