import type { Monitor } from '../../properties/property.js';
import { watching } from '../watching.js';

/**
 * Checks that each member reports its log changes consistently. The other Raft properties reconstruct the logs from
 * those reports. An append must start right after the last entry. A truncation must remove only existing entries. A new
 * leader must have the expected last index. Installing a snapshot must leave no later entries in the log (Raft paper,
 * Figure 13, rule 7).
 */
export function logsMatchReports(): Monitor {
  const logs = new Map<string, { lastIndex: number; incarnation: number; installed: number }>();
  return watching(
    ['raft-recovered', 'raft-appended', 'raft-truncated', 'raft-snapshot-installed', 'raft-became-leader'],
    (observation, { node, incarnation }) => {
      let log = logs.get(node);
      // After each restart, assume an empty log. If the member finds data on its disk, it emits `raft-recovered`, which
      // sets `lastIndex`.
      if (log?.incarnation !== incarnation) {
        log = { lastIndex: 0, incarnation, installed: 0 };
        logs.set(node, log);
      }
      const { lastIndex } = log;
      const known = `its log ends at index ${lastIndex}${log.installed === lastIndex && lastIndex > 0 ? ' after a snapshot' : ''}`;
      switch (observation.type) {
        case 'raft-recovered':
          log.lastIndex = observation.lastIndex;
          return undefined;
        case 'raft-snapshot-installed':
          log.lastIndex = observation.index;
          log.installed = observation.index;
          // Older builds do not report `lastIndex`.
          if ([undefined, observation.index].includes(observation.lastIndex)) return undefined;
          return `${node} kept entries up to index ${observation.lastIndex} after installing a snapshot that ends at index ${observation.index}`;
        case 'raft-appended':
          log.lastIndex = observation.fromIndex + observation.terms.length - 1;
          if (observation.fromIndex === lastIndex + 1) return undefined;
          return `${node} appended at index ${observation.fromIndex}, but ${known}`;
        case 'raft-truncated':
          log.lastIndex = observation.fromIndex - 1;
          if (observation.fromIndex <= lastIndex) return undefined;
          return `${node} truncated from index ${observation.fromIndex}, but ${known}`;
        case 'raft-became-leader':
          if (observation.lastIndex === lastIndex) return undefined;
          return `${node} became leader of term ${observation.term} with last index ${observation.lastIndex}, but ${known}`;
      }
    },
  );
}
