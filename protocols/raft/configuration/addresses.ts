import type { Actor, AnyActorDefinition, Durable } from '../../../runtime/actor/actor.js';
import { isWithin, type NodeId } from '../../../runtime/actor/address.js';
import type { Context } from '../../../runtime/actor/context.js';
import type { AddressesObservation, LearnedAddress } from '../../../runtime/observations/addresses.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { combineMessages, messages, t, type MessageOf } from '../../../runtime/schema/schema.js';
import { recordPendingWrite } from '../log/durability.js';
import type { AnyStateMachine } from '../machine.js';
import type { RaftMessage } from '../messages.js';
import type { RaftParameters } from '../parameters.js';
import type { RaftActor } from '../raft.js';
import { sendingMember, type RaftState, type RaftTurn } from '../state.js';
import {
  committedConfigurationIndex,
  isSameAddress,
  listingOf,
  listingType,
  merged,
  withoutFormerMembers,
  type AddressBook,
} from './address-book.js';
import { isQuorum } from './configuration.js';

/*
 * The members send each other their addresses outside the log, because a member needs the leader's address before it can
 * receive the log. A wrong address cannot harm Raft's safety, because the handshake checks each peer's id.
 */

const addressType = t.object({ node: t.string, host: t.string, port: t.int });

const addressMessages = messages('raft', {
  /**
   * From `raftClient`: lists the `address`, and the `hints` for nodes that have no listing. The reply `address-listed` says
   * whether a quorum has stored the listing of `node`.
   */
  'list-address': { node: t.string, address: t.optional(addressType), hints: t.array(addressType) },
  addresses: { founders: t.array(t.string), book: t.array(listingType) },
  'addresses-due': {},
});
export type ListAddress = Extract<MessageOf<typeof addressMessages>, { type: 'list-address' }>;
type MemberMessage = RaftMessage | MessageOf<typeof addressMessages>;

interface AddressedState extends RaftState {
  readonly addressing: Addressing;
}

interface Addressing {
  book: AddressBook;
  /** The book that each peer has last sent. A book is sent only once it is on disk. */
  readonly booksOfPeers: Map<NodeId, AddressBook>;
  /** The addresses that this member's node has been given. */
  reported: readonly LearnedAddress[];
  /** Listings that were dropped in this round. The node keeps them until the next, so that last replies still arrive. */
  dropped: AddressBook;
}

interface Turn extends RaftTurn {
  readonly context: Context<MemberMessage>;
  readonly state: AddressedState;
}

const CELL = 'addresses';
const TIMER = 'addresses';

/** Adds an address book to a Raft actor. The actor sends and stores nothing more until the book has a listing. */
export function withAddresses(raft: RaftActor, machine: AnyStateMachine): RaftActor {
  const inner = raft as AnyActorDefinition as Actor<AddressedState, MemberMessage, RaftParameters>;
  const member: typeof inner = {
    ...inner,
    messages: combineMessages('raft', raft.messages, addressMessages),
    init: (params) => extendState(raft.init(params)),
    recover: (durable, params) => extendState(raft.recover?.(durable, params) ?? raft.init(params), durable),
    start(context, state, params) {
      // The node needs its peers before Raft's first message.
      reportToNode({ context, state, machine });
      inner.start?.(context, state, params);
      spread({ context, state, machine });
    },
    on: {
      ...inner.on,
      'list-address': (context, state, message) => onListAddress({ context, state, machine }, message),
      addresses(context, state, { founders, book }) {
        const peer = sendingMember(context, state);
        if (peer === '' || !plainEqual(founders, foundersOf(state))) return;
        state.addressing.booksOfPeers.set(peer, book);
        if (update({ context, state, machine }, book)) spread({ context, state, machine });
      },
      'addresses-due'(context, state) {
        if (context.sender !== context.self) return;
        state.addressing.dropped = [];
        update({ context, state, machine }, []);
        spread({ context, state, machine });
      },
    },
  };
  return member as AnyActorDefinition as RaftActor;
}

function extendState(state: RaftState, durable?: Durable): AddressedState {
  const book = (durable?.cells.get(CELL) ?? []) as AddressBook;
  const addressing: Addressing = { book, booksOfPeers: new Map(), reported: [], dropped: [] };
  return Object.assign(state, { addressing });
}

function foundersOf({ parameters }: RaftState): readonly NodeId[] {
  return parameters.members.toSorted();
}

function onListAddress(turn: Turn, { node, address, hints }: ListAddress): void {
  const { context, state } = turn;
  if (!isWithin(state.self, context.sender)) return;
  const { addressing } = state;
  const index = committedConfigurationIndex(state);
  const listings = hints.map((hint) => ({ ...hint, version: 0, ...listingOf(addressing.book, hint.node), index }));
  const known = listingOf(addressing.book, node);
  if (address !== undefined) {
    const isListed = known !== undefined && known.version > 0 && isSameAddress(address, known);
    // With the time in its version, a later call also wins over an earlier one that has not reached this member.
    const version = isListed ? known.version : Math.max(Math.floor(context.wallMs()), (known?.version ?? 0) + 1);
    listings.push({ ...address, version, index });
  }
  if (update(turn, listings)) spread(turn);
  const own = listingOf(addressing.book, node);
  const hasStored = (voter: NodeId): boolean =>
    voter === state.self ||
    (own !== undefined && isSameAddress(own, listingOf(addressing.booksOfPeers.get(voter) ?? [], node)));
  context.reply({ type: 'address-listed', isStored: isQuorum(state.configuration, hasStored) });
}

/** Merges listings into the book, and drops the outdated ones. Returns true if the book has changed. */
function update(turn: Turn, listings: AddressBook): boolean {
  const { context, state } = turn;
  const { addressing } = state;
  const before = addressing.book;
  const book = withoutFormerMembers(merged(before, listings), state);
  const isChanged = !plainEqual(book, before);
  if (isChanged) {
    addressing.book = book;
    addressing.dropped = merged(
      addressing.dropped,
      before.filter(({ node }) => listingOf(book, node) === undefined),
    );
    context.storage.put(CELL, book);
    recordPendingWrite(turn);
  }
  reportToNode(turn);
  return isChanged;
}

function reportToNode({ context, state: { addressing } }: Turn): void {
  const addresses = merged(addressing.dropped, addressing.book).map(({ node, host, port, version }) => {
    return { node, host, port, isHint: version === 0 };
  });
  if (plainEqual(addresses, addressing.reported)) return;
  addressing.reported = addresses;
  context.observe({ type: 'orrery-peer-addresses', addresses } satisfies AddressesObservation);
}

/** Sends the book to the members and to the nodes that wait to join, and again twice per election timeout. */
function spread({ context, state }: Turn): void {
  const { book, booksOfPeers, reported } = state.addressing;
  const receivers = new Set([...state.peers, ...book.map(({ node }) => node)]);
  receivers.delete(state.self);
  for (const peer of booksOfPeers.keys()) if (!receivers.has(peer)) booksOfPeers.delete(peer);
  if (reported.length === 0) return;
  for (const peer of receivers)
    context.send(`${peer}/${state.actorPath}`, { type: 'addresses', founders: foundersOf(state), book });
  context.setTimer(TIMER, state.parameters.electionTimeoutMs.min / 2, { type: 'addresses-due' });
}
