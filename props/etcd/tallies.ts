import type { KeyValue } from '../../protocols/coordinator/index.js';
import { DEFAULT_ETCD_PREFIX, ETCD_CHANGES_ACTOR, type Changes } from '../../protocols/etcd/index.js';
import { LEASE_STORE_ACTOR } from '../../protocols/lease/index.js';
import { imageOfStore, type Store } from '../../protocols/store/index.js';
import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import { checkedOnHealedNodes } from '../watching.js';
import { TALLY_PREFIX } from './workloads/tally-client.js';

interface Answer {
  readonly succeeded: boolean;
  readonly revision: number;
  readonly wasThere: boolean;
}

export const ETCD_NODE = 'store';

/**
 * Checks that a transaction takes effect at most once, even if it is retried, and that the client is given the correct
 * outcome. Each test transaction puts a unique key, so the keys in etcd at the end of the run show which transactions
 * took effect and how often.
 */
export function changesOnce(): Monitor {
  const answers = new Map<string, Answer>();
  return {
    watches: ['tally-answered'],
    observe({ observation }) {
      const { id, ...answer } = observation as unknown as Answer & { readonly id: string };
      answers.set(id, answer);
      return answer.wasThere ? `tally ${id} took effect twice: it found that its own key already existed` : undefined;
    },
    end(end) {
      const entries = entriesOfEtcd(end);
      if (entries === undefined) return undefined;
      for (const [key, { version }] of entries) {
        if (key.includes(`/${TALLY_PREFIX}`) && version > 1) return `${key} was put ${version} times`;
      }
      for (const [id, answer] of answers) {
        const entry = entries.get(`${DEFAULT_ETCD_PREFIX}store/${TALLY_PREFIX}${id}`);
        const problem = checkOutcome(answer, entry);
        if (problem !== undefined) return `tally ${id} ${problem}`;
      }
      return undefined;
    },
  };
}

function checkOutcome({ succeeded, revision }: Answer, entry: KeyValue | undefined): string | undefined {
  if (!succeeded)
    return entry === undefined ? undefined : `was rejected, but took effect at revision ${entry.modRevision}`;
  if (entry === undefined) return `was acknowledged at revision ${revision}, but its key is missing`;
  return entry.modRevision === revision
    ? undefined
    : `was acknowledged at revision ${revision}, but took effect at revision ${entry.modRevision}`;
}

function entriesOfEtcd(end: EndOfRun): ReadonlyMap<string, KeyValue> | undefined {
  const server = end.state(ETCD_NODE, LEASE_STORE_ACTOR) as { readonly store: Store } | undefined;
  // `store.entries` lacks the entries that a snapshot has encoded.
  return server && new Map(imageOfStore(server.store).entries.map((entry) => [entry.key, entry]));
}

/** Checks that every healthy member learns the outcome of its own transactions, once etcd is reachable again. */
export const changesSettled = checkedOnHealedNodes((node, end) => {
  const changes = end.state(node, ETCD_CHANGES_ACTOR) as Changes | undefined;
  const [requestId] = changes?.underWay.keys() ?? [];
  if (requestId !== undefined) return `${node}: the outcome of "${requestId}" is still unknown`;
  return undefined;
});
