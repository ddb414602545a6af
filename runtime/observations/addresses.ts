import type { NodeId } from '../actor/address.js';

/** A node's address, as an actor has learned it. A node uses a hint only if `peers` has no address for that id. */
export type LearnedAddress = {
  readonly node: NodeId;
  readonly host: string;
  readonly port: number;
  readonly isHint: boolean;
};

/** Makes the nodes in `addresses` peers of the actor's node. It replaces the list that the same actor reported before. */
export type AddressesObservation = {
  readonly type: 'orrery-peer-addresses';
  readonly addresses: readonly LearnedAddress[];
};

/**
 * While `isHeard`, the node accepts authenticated nodes of its cluster that are not its peers. It delivers only their
 * messages from the actor at the same path to this actor, and sends them nothing.
 */
export type StrangersObservation = { readonly type: 'orrery-strangers'; readonly isHeard: boolean };
