import type { AnyAddress } from '../../../runtime/actor/address.js';
import type { Context, ReplyTo } from '../../../runtime/actor/context.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { combineMessages, messages, type MessageOf } from '../../../runtime/schema/schema.js';
import { coordinatorAnswers, type Compare } from '../../coordinator/index.js';
import { newStoreClient, storeTimers, type StoreClient } from '../client/client.js';
import { entriesOf } from '../client/mirror.js';
import { locksRequests } from './messages.js';

/** Parameters of `shardedLocks`. Use the same values on all members. */
export type LocksParams = {
  /** The name of this set of locks. Sets with different names are independent. */
  readonly name: string;
  /**
   * The number of shards, from 1 to 64. The first member to start sets it permanently for this name. A member with a
   * different value responds with `locks-refused`.
   */
  readonly shards: number;
  /** A member's shards are reassigned when it has not renewed its lease for this many milliseconds. Default 5000. */
  readonly ttlMs?: number;
};

const TTL_MS = 5000;

const lockTimers = messages('locks-timer', { 'renew-due': {}, 'share-due': {}, 'stand-due': {} });

export const lockMessages = combineMessages(
  'sharded-locks',
  locksRequests,
  lockTimers,
  coordinatorAnswers,
  storeTimers,
);
export type LocksMessage = MessageOf<typeof lockMessages>;
export type LocksContext = Context<LocksMessage>;

/** This member's campaign for one shard. */
export interface Campaign {
  /** The fencing token, or 0 until the election is won. */
  token: number;
  guard: Compare | undefined;
  /**
   * When the campaign started, or when this member last asked the others to release the shard. The next field is the
   * delay until it asks again.
   */
  sinceMs: number;
  delayMs: number;
}

export type LocksContinuation =
  | { readonly for: 'registration'; readonly leaseId: string }
  | { readonly for: 'owners' | 'release-request' };

export interface LocksState {
  readonly prefix: string;
  readonly shards: number;
  readonly ttlMs: number;
  readonly store: StoreClient<LocksContinuation>;
  /** The lease of this member's key, or '' if there is none. */
  leaseId: string;
  /** True while the write of this member's key is in flight. */
  isRegistering: boolean;
  readonly standings: Map<number, Campaign>;
  readonly followers: Set<AnyAddress>;
  /** The revision of the last release request for each shard, so that each request is handled once. */
  readonly heard: Map<number, number>;
  /** The token of each resignation that the coordinator has not confirmed yet, by shard. */
  readonly givingBack: Map<number, number>;
  /** The sender of `locks-leave`, if one was received. */
  leaving: ReplyTo | undefined;
}

export const MIRROR = 'locks';

export function newLocksState({ name, shards, ttlMs = TTL_MS }: LocksParams): LocksState {
  return {
    prefix: `sharded-locks/${encodeURIComponent(name)}/`,
    shards,
    ttlMs,
    store: newStoreClient(),
    leaseId: '',
    isRegistering: false,
    standings: new Map(),
    followers: new Set(),
    heard: new Map(),
    givingBack: new Map(),
    leaving: undefined,
  };
}

export function ownersKey({ prefix }: LocksState): string {
  return `${prefix}owners`;
}

export function memberKey({ prefix }: LocksState, node: string): string {
  return `${prefix}members/${node}`;
}

/** A shard's assigned owner writes this key to ask other members to release the shard. */
export function releaseRequestKey({ prefix }: LocksState, shard: number): string {
  return `${prefix}pleas/${shard}`;
}

export function electionOf({ prefix }: LocksState, shard: number): string {
  return `${prefix}${shard}`;
}

export function shardOfElection(state: LocksState, election: string): number {
  return election.startsWith(state.prefix) ? Number(election.slice(state.prefix.length)) : -1;
}

/**
 * Returns the assigned owner of each shard and the revision of the assignment. Owners are '' if nothing is stored yet.
 */
export function ownersIn(state: LocksState): { readonly owners: readonly string[]; readonly revision: number } {
  const entry = entriesOf(state.store, MIRROR).get(ownersKey(state));
  const owners = isOwners(entry?.value) ? entry.value : Array.from({ length: state.shards }, () => '');
  return { owners, revision: entry?.modRevision ?? 0 };
}

function isOwners(value: Plain | undefined): value is readonly string[] {
  return Array.isArray(value) && value.every((owner) => typeof owner === 'string');
}

/** Returns the registered members, sorted. */
export function membersIn(state: LocksState): readonly string[] {
  const prefix = memberKey(state, '');
  const keys = [...entriesOf(state.store, MIRROR).keys()].filter((key) => key.startsWith(prefix));
  return keys.map((key) => key.slice(prefix.length)).sort();
}

/** Returns an error message if the store has a different number of shards for this name. */
export function validateShardCount(state: LocksState): string | undefined {
  const { owners } = ownersIn(state);
  if (owners.length === state.shards) return undefined;
  return `the store has ${owners.length} shards under "${state.prefix}", not ${state.shards}; use that number, or another name`;
}
