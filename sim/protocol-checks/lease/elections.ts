import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { Monitor } from '../../properties/property.js';
import { ObservedLeases } from './leases.js';
import { checkingAgainst, checkingStore, leaseObservation } from './observed-store.js';

interface Holder {
  readonly node: string;
  readonly token: number;
  readonly leaseId: string;
}

/**
 * Checks that an election has at most one leader at a time. A node counts as leader from its `elected` observation
 * until it resigns, is deposed, or its lease ends in the store. The check relies only on the order of observations, not
 * on clocks.
 *
 * A node can be notified of a win just after another client revoked its lease, which it has no way of knowing. Such a
 * win is ignored. Winning with an expired lease is a violation, because a node must track its own lease's deadline.
 */
export function leaseExclusivity(): Monitor {
  const leases = new ObservedLeases();
  const holders = new Map<string, Holder>();
  return {
    watches: [...leases.watches, 'deposed', 'resigned', 'elected'],
    observe(record) {
      leases.observe(record);
      const observation = leaseObservation(record);
      switch (observation?.type) {
        case 'lease-expired':
        case 'lease-revoked':
          for (const [election, { leaseId }] of holders) if (leaseId === observation.leaseId) holders.delete(election);
          return undefined;
        case 'deposed':
        case 'resigned':
          for (const [election, { token }] of holders) if (token === observation.token) holders.delete(election);
          return undefined;
        case 'elected': {
          const { election, token, leaseId, key } = observation;
          if (leases.revoked.has(leaseId)) return undefined;
          if (!leases.live.has(leaseId))
            return `${record.node} won the election "${election}" with the expired lease ${leaseId}`;
          const other = holders.get(electionPrefixOf(key));
          holders.set(electionPrefixOf(key), { node: record.node, token, leaseId });
          return other === undefined
            ? undefined
            : `${record.node} holds "${election}" with token ${token} while ${other.node} holds it with ${other.token}`;
        }
        default:
          return undefined;
      }
    },
  };
}

/**
 * Checks that every reported election win is real. As in etcd, each candidate creates a key, and the oldest key wins.
 * The winner bases its decision on the store revision `checkedRevision`. Its key must have been the oldest at that
 * revision.
 */
export function ownerAtTheStore(): Monitor {
  const keys = new ObservedKeys();
  return checkingAgainst(keys, ['elected'], ({ election, token, key, checkedRevision }, { node }) => {
    const liveKeys = keys.under(electionPrefixOf(key), checkedRevision);
    if (liveKeys.get(key) !== token)
      return `${node} won the election "${election}" with token ${token}, but its key did not exist at revision ${checkedRevision}`;
    for (const [other, created] of liveKeys) {
      if (created < token)
        return `${node} won the election "${election}", although the older key ${other} from revision ${created} existed`;
    }
    return undefined;
  });
}

/** Returns `<namespace>election/<name>/` for a candidate's key, which ends in a lease id and a serial number. */
function electionPrefixOf(key: string): string {
  return key.slice(0, key.lastIndexOf('/', key.lastIndexOf('/') - 1) + 1);
}

/** Any namespace can precede the prefix of elections. */
export function isElectionKey(key: string): boolean {
  return key.includes('election/');
}

/** Tracks the revisions at which election keys were created and deleted. */
export class ObservedKeys {
  readonly watches = ['revision-made'];
  private readonly lifetimes = new Map<string, { created: number; deleted: number }[]>();
  private known = 0;

  observe(record: ObservedRecord): void {
    const observation = leaseObservation(record);
    if (observation?.type !== 'revision-made' || observation.revision <= this.known) return;
    this.known = observation.revision;
    for (const { kind, key, createRevision, modRevision } of observation.events) {
      if (!isElectionKey(key)) continue;
      const lifetimes = getOrInsert(this.lifetimes, key, () => []);
      const last = lifetimes.at(-1);
      if (kind === 'delete' && last !== undefined) last.deleted = modRevision;
      else if (kind === 'put' && last?.created !== createRevision)
        lifetimes.push({ created: createRevision, deleted: Infinity });
    }
  }

  /** Returns the keys that existed under a prefix at a revision, with their create revisions. */
  under(prefix: string, revision: number): Map<string, number> {
    const found = new Map<string, number>();
    for (const [key, lifetimes] of this.lifetimes) {
      if (!key.startsWith(prefix)) continue;
      for (const { created, deleted } of lifetimes)
        if (created <= revision && deleted > revision) found.set(key, created);
    }
    return found;
  }
}

/**
 * Checks the notifications sent to observers of an election. Leaders must appear in the order of their fencing tokens.
 * Each leader must appear once, and so must each value published with `proclaim`. At the reported revision, the
 * leader's key must exist and be the oldest in the election.
 */
export function observersSeeLeaders(): Monitor {
  const keys = new ObservedKeys();
  const last = new Map<string, { readonly token: number; readonly revision: number }>();
  return checkingAgainst(keys, ['leader-observed'], ({ election, token, key, revision, seenRevision, observer }) => {
    const before = last.get(observer) ?? { token: 0, revision: 0 };
    last.set(observer, { token, revision });
    const isLater = token > before.token || (token === before.token && revision > before.revision);
    if (!isLater)
      return `${observer} saw the leader with token ${token} at revision ${revision} after token ${before.token} at revision ${before.revision}`;
    const liveKeys = keys.under(electionPrefixOf(key), seenRevision);
    if (liveKeys.get(key) === token && [...liveKeys.values()].every((created) => created >= token)) return undefined;
    return `${observer} saw token ${token} as the leader of "${election}" at revision ${seenRevision}, but it was not the leader`;
  });
}

/**
 * Checks that each new leader has a higher token than the previous one. Winners whose lease had already been revoked
 * are ignored.
 */
export function tokensGrow(): Monitor {
  const leases = new ObservedLeases();
  const last = new Map<string, number>();
  return checkingAgainst(leases, ['elected'], ({ election, token, leaseId, key }) => {
    if (leases.revoked.has(leaseId)) return undefined;
    const before = last.get(electionPrefixOf(key)) ?? 0;
    last.set(electionPrefixOf(key), Math.max(before, token));
    return token > before ? undefined : `"${election}" was won with token ${token} after token ${before}`;
  });
}

/** Checks that a candidate's key is deleted only by that candidate, or because the key's lease has ended. */
export function candidatesEndThemselves(): Monitor {
  const putBy = new Map<string, string>();
  let known = 0;
  return checkingStore(['revision-made'], ({ revision, cause, events }) => {
    if (revision <= known) return undefined;
    known = revision;
    const client = clientOf(cause);
    for (const { kind, key, leaseId, version } of events) {
      if (!isElectionKey(key)) continue;
      // Record the owner only when the key is created. Later puts update the leader's value (`proclaim`), and their
      // request ids need not identify the client.
      if (kind === 'put' && version === 1) putBy.set(key, client);
      if (kind !== 'put' && client !== putBy.get(key) && cause !== leaseId)
        return `"${cause}" deleted ${key}, which belongs to ${putBy.get(key) ?? 'no known client'}`;
    }
    return undefined;
  });
}

function clientOf(requestId: string): string {
  return requestId.slice(0, requestId.lastIndexOf('#'));
}
