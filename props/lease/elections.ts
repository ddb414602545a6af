import type { Monitor } from '../../sim/properties/property.js';
import { ObservedKeys } from '../../sim/protocol-checks/lease/elections.js';
import { checkingStore } from '../../sim/protocol-checks/lease/observed-store.js';
import { tokenOfRequest } from './workloads/lock-worker.js';

/**
 * `proclaim` updates the leader's existing key and never creates a key, so a former leader cannot re-enter the election
 * by calling `proclaim`.
 */
export function proclaimsUnderOwnKey(): Monitor {
  return checkingStore(['revision-made'], ({ cause, revision, events }) => {
    const token = tokenOfRequest('proclaim', cause);
    const created = events.find(({ createRevision }) => createRevision !== token);
    if (token === undefined || created === undefined) return undefined;
    return `"${cause}" put ${created.key} at revision ${revision}, but the key's create revision ${created.createRevision} is not the leader's token`;
  });
}

/**
 * Checks requests that read an election's leader. The response must name the true leader as of its revision. That
 * revision must be at least as new as the last leader known to the reader.
 */
export function leaderReadsTrue(): Monitor {
  const keys = new ObservedKeys();
  return {
    watches: ['revision-made', 'leader-read'],
    observe(record) {
      keys.observe(record);
      const { observation, node } = record;
      if (observation.type !== 'leader-read') return undefined;
      const [token, known, revision] = [observation['token'], observation['known'], observation['revision']].map(
        Number,
      );
      const liveKeys = keys.under(`election/${String(observation['lock'])}/`, revision ?? 0);
      const oldest = Math.min(...liveKeys.values());
      const leads = liveKeys.size === 0 ? 0 : oldest;
      if (token !== leads)
        return `${node} read token ${token} as the leader at revision ${revision}, but the leader had token ${leads}`;
      return revision !== undefined && known !== undefined && revision < known
        ? `${node} read the leader at revision ${revision} after it had already seen the newer token ${known}`
        : undefined;
    },
  };
}
