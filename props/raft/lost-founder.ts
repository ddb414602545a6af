import { RAFT_ACTOR, type RaftState } from '../../protocols/raft/index.js';
import { watchesType } from '../../sim/properties/shared-observers.js';
import type { EndOfRun, Monitor } from '../../sim/properties/property.js';
import { withExemptions } from '../exemptions.js';

const ELECTED = 'raft-became-leader';

/**
 * Excuses a liveness property if a founder is lost before the group has formed. A founder may vote only when all the
 * others have recorded its disk, because a missing one could be the only member that has kept its data.
 */
export function unlessFounderIsLost(make: () => Monitor): () => Monitor {
  return () => {
    const monitor = make();
    let hasFormed = false;
    return withExemptions((excuses) => ({
      ...monitor,
      ...(monitor.watches && { watches: [...new Set([...monitor.watches, ELECTED])] }),
      observe(record) {
        const { type } = record.observation;
        hasFormed ||= type === ELECTED;
        return watchesType(monitor, type) ? monitor.observe?.(record) : undefined;
      },
      end: (end) => (excuses('lost founder', !hasFormed && lacksFounder(end)) ? undefined : monitor.end?.(end)),
    }));
  };
}

/** Whether too few healed founders may vote, although each of the others has been confirmed by every healed one. */
function lacksFounder({ core, state }: EndOfRun): boolean {
  const healed = core
    .flatMap((node) => (state(node, RAFT_ACTOR) as RaftState | undefined) ?? [])
    .filter(({ self, parameters }) => parameters.members.includes(self));
  const founders = healed[0]?.parameters.members ?? [];
  const waiting = healed.filter(({ identity }) => !identity.isKnown);
  const waitsOnlyForLost = ({ self, identity: { isDisowned, knownBy } }: RaftState): boolean => {
    const missing = founders.filter((other) => other !== self && !knownBy.has(other));
    return !isDisowned && missing.length > 0 && missing.every((other) => !core.includes(other));
  };
  const hasQuorum = 2 * (healed.length - waiting.length) > founders.length;
  return !hasQuorum && waiting.length > 0 && waiting.every(waitsOnlyForLost);
}
