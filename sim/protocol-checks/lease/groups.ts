import type { NodeId } from '../../../runtime/actor/address.js';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { append, getOrInsert } from '../../../runtime/collections/lists.js';
import { Groups, type Assumption, type Group } from '../groups.js';
import { configuredNodes, RaftMembers } from '../raft/members.js';
import { COORDINATOR_ACTOR, LEASE_STORE_ACTOR, RAFT_ACTOR } from '../watching.js';
import {
  candidatesEndThemselves,
  isElectionKey,
  leaseExclusivity,
  observersSeeLeaders,
  ownerAtTheStore,
  tokensGrow,
} from './elections.js';
import { acknowledgedSurvives, revisionsMonotone, transactionsOnce } from './history.js';
import { keptBeforeItsEnd, keysEndWithLease, leaseTimeCountsOn, neverExpiresEarly } from './leases.js';
import type { StoreObservation } from './observed-store.js';
import { watchGuarantees } from './watches.js';

export const LEASE_CHECKS = Object.freeze({
  'lease-exclusivity': leaseExclusivity,
  'owner-at-the-store': ownerAtTheStore,
  'tokens-grow': tokensGrow,
  'candidates-end-themselves': candidatesEndThemselves,
  'observers-see-leaders': observersSeeLeaders,
  'lease-never-expires-early': neverExpiresEarly,
  'lease-time-counts-on': leaseTimeCountsOn,
  'kept-before-its-end': keptBeforeItsEnd,
  'keys-end-with-lease': keysEndWithLease,
  'revisions-monotone': revisionsMonotone,
  'transactions-once': transactionsOnce,
  'acknowledged-survives': acknowledgedSurvives,
  'watch-guarantees': watchGuarantees,
});

/** A member's observations wait for the writes of the actors that use it, so their order across nodes needs `timing`. */
export const LEASE_ASSUMPTIONS = Object.freeze({
  'lease-exclusivity': ['clients', 'timing'],
  'tokens-grow': ['clients', 'timing'],
  'candidates-end-themselves': ['clients'],
  'observers-see-leaders': ['clients'],
  'lease-never-expires-early': ['clients', 'timing'],
  'lease-time-counts-on': ['clients'],
  'kept-before-its-end': ['clients'],
  'keys-end-with-lease': ['clients'],
  'transactions-once': ['clients'],
} satisfies Partial<Record<keyof typeof LEASE_CHECKS, readonly Assumption[]>>);

const STORE_TYPES: readonly StoreObservation['type'][] = Object.freeze([
  'store-opened',
  'replica-restored',
  'revision-made',
  'txn-applied',
  'lease-granted',
  'lease-kept',
  'lease-expired',
  'lease-revoked',
  'leases-checkpointed',
  'lease-times-restored',
]);
const MEMBER_TYPES: readonly StoreObservation['type'][] = Object.freeze([
  'session-started',
  'session-extended',
  'elected',
  'deposed',
  'resigned',
  'leader-observed',
  'txn-acknowledged',
  'watch-started',
  'watch-delivered',
  'watch-caught-up',
  'watch-ended',
]);
const LEASE_TYPES: readonly string[] = Object.freeze([...STORE_TYPES, ...MEMBER_TYPES]);
export const LEASE_WATCHES: readonly string[] = Object.freeze([...LEASE_TYPES, 'raft-configured']);

/** The id of a request that a member makes for itself. It starts with the member's node. */
const MEMBER_REQUEST = /^(?<node>.+)-\d+-\d+\.coordinator#/;

interface Store {
  readonly group: Group;
  /** The id of the request that granted each lease. */
  readonly grants: Map<string, string>;
}

/** A group is a store, or the replicas of one, and the members whose requests it has applied. */
export class LeaseGroups extends Groups {
  readonly watches = LEASE_WATCHES;
  readonly checkedTypes = LEASE_TYPES;
  /** Each Raft group gets its store with the first observation of a replica. */
  private readonly replicas = new RaftMembers((): { store?: Store } => ({}));
  private readonly stores = new Map<NodeId, Store>();
  private readonly members = new Map<NodeId, Group>();
  /** The observations of the members whose store is not known yet. */
  private readonly early = new Map<NodeId, ObservedRecord[]>();

  observe(record: ObservedRecord): void {
    const { node, actor, observation } = record;
    if (observation.type === 'raft-configured') this.replicas.join(record, configuredNodes(record));
    else if (actor === LEASE_STORE_ACTOR) this.observeStore(record);
    else if (actor === COORDINATOR_ACTOR && MEMBER_TYPES.includes(observation.type as StoreObservation['type'])) {
      const group = this.members.get(node);
      if (group === undefined) append(this.early, node, record);
      else group.observe(record);
    }
  }

  private observeStore(record: ObservedRecord): void {
    const observation = record.observation as StoreObservation;
    const store = getOrInsert(this.stores, record.node, () => this.storeOf(record));
    const { group } = store;
    if ('recovered' in observation && ('atMs' in observation || 'cause' in observation))
      group.unmet.delete('own-actors');
    if (!group.unmet.has('own-actors') && isUnusualRequest(store, observation)) group.unmet.add('clients');
    group.observe(record);
    const member =
      'requestId' in observation ? MEMBER_REQUEST.exec(observation.requestId)?.groups?.['node'] : undefined;
    if (member === undefined || this.members.get(member) === group) return;
    this.members.set(member, group);
    for (const early of this.early.get(member) ?? []) group.observe(early);
    this.early.delete(member);
  }

  private storeOf({ node, observation }: ObservedRecord): Store {
    const create = (): Store => ({ group: this.add(), grants: new Map() });
    // Only a single store is opened. Its node may run a Raft group for another purpose.
    const raft = observation.type === 'store-opened' ? undefined : this.replicas.groupOf({ node, actor: RAFT_ACTOR });
    return raft === undefined ? create() : (raft.store ??= create());
  }
}

/** Whether a client has reused a lease id, or has created or deleted a key of an election. */
function isUnusualRequest({ grants }: Store, observation: StoreObservation): boolean {
  if (observation.type === 'lease-granted') {
    const { leaseId, requestId } = observation;
    return getOrInsert(grants, leaseId, () => requestId) !== requestId;
  }
  if (observation.type !== 'revision-made' || MEMBER_REQUEST.test(observation.cause)) return false;
  return observation.events.some(
    ({ kind, key, version, leaseId }) =>
      isElectionKey(key) && (kind === 'put' ? version === 1 : leaseId !== observation.cause),
  );
}
