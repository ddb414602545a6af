import type { NodeId } from '../../../runtime/actor/address.js';
import { t, type Infer } from '../../../runtime/schema/schema.js';
import type { RaftState } from '../state.js';
import { membersOf } from './configuration.js';

/**
 * One node's address. The higher `version` wins, and a hint has version 0. `index` is the last committed configuration
 * in which the node is known to have been a member, or to have been waiting to join.
 */
export const listingType = t.object({ node: t.string, host: t.string, port: t.int, version: t.int, index: t.int });
export type Listing = Infer<typeof listingType>;

/** The listings of a group, sorted by node. */
export type AddressBook = readonly Listing[];

type Progress = Pick<RaftState, 'configurations' | 'commit'>;

/** The last committed configuration, followed by the uncommitted ones. */
function currentConfigurations({ configurations, commit }: Progress): RaftState['configurations'] {
  const committed = configurations.findLastIndex(({ index }) => index <= commit);
  return configurations.slice(Math.max(0, committed));
}

export function committedConfigurationIndex(progress: Progress): number {
  return currentConfigurations(progress)[0]?.index ?? 0;
}

export function listingOf(book: AddressBook, node: NodeId): Listing | undefined {
  return book.find((listing) => listing.node === node);
}

export function isSameAddress(
  one: Pick<Listing, 'host' | 'port'>,
  other: Pick<Listing, 'host' | 'port'> | undefined,
): boolean {
  return one.host === other?.host && one.port === other.port;
}

/** Members that have merged the same listings in any order have the same book. */
export function merged(book: AddressBook, listings: readonly Listing[]): AddressBook {
  const byNode = new Map(book.map((listing) => [listing.node, listing]));
  for (const listing of listings) {
    const known = byNode.get(listing.node) ?? listing;
    const winner = isNewer(listing, known) ? listing : known;
    byNode.set(listing.node, { ...winner, index: Math.max(listing.index, known.index) });
  }
  return [...byNode.values()].sort((one, other) => (one.node < other.node ? -1 : 1));
}

function isNewer(one: Listing, other: Listing): boolean {
  if (one.version !== other.version) return one.version > other.version;
  return `${one.host}:${one.port}` > `${other.host}:${other.port}`;
}

/**
 * Drops the nodes that a later committed configuration lacks. A member whose log is behind keeps the listings of newer
 * members, because their `index` is ahead of its own.
 */
export function withoutFormerMembers(book: AddressBook, progress: Progress): AddressBook {
  const committedIndex = committedConfigurationIndex(progress);
  const [committed = [], ...uncommitted] = currentConfigurations(progress).map(({ configuration }) =>
    membersOf(configuration),
  );
  return book
    .map((listing) =>
      committed.includes(listing.node) ? { ...listing, index: Math.max(listing.index, committedIndex) } : listing,
    )
    .filter(({ node, index }) => index >= committedIndex || uncommitted.some((members) => members.includes(node)));
}
