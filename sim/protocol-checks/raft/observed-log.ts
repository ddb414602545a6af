import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { getOrInsert } from '../../../runtime/collections/lists.js';
import type { RaftObservation } from '../../../runtime/observations/raft.js';
import type { Observer } from '../../properties/property.js';

export function raftObservation(record: ObservedRecord): RaftObservation | undefined {
  const { type } = record.observation;
  return type.startsWith('raft-') ? (record.observation as unknown as RaftObservation) : undefined;
}

/** A member's log, reconstructed from observations. Entries start at index 1. */
export interface ObservedLog {
  /** The term at each index, or 0 if unknown. */
  readonly terms: number[];
  /** For each index, a hash of all entries up to and including that index, or `UNKNOWN_HASH`. */
  readonly hashes: number[];
}

export const UNKNOWN_HASH = -1;

/** The logs of all members, from their observations. */
export class ObservedLogs implements Observer {
  readonly watches = ['raft-appended', 'raft-truncated', 'raft-snapshot-installed', 'raft-recovered'];
  private readonly logs = new Map<string, ObservedLog>();

  of(node: string): ObservedLog {
    return getOrInsert(this.logs, node, () => ({ terms: [0], hashes: [0] }));
  }

  observe(record: ObservedRecord): void {
    const { node } = record;
    const observation = raftObservation(record);
    if (observation?.type === 'raft-appended') {
      write(this.of(node), observation.fromIndex, observation.terms, observation.hashes);
    } else if (observation?.type === 'raft-truncated') {
      cut(this.of(node), observation.fromIndex);
    } else if (observation?.type === 'raft-snapshot-installed') {
      const log = this.of(node);
      const { index, entryTerm, hash } = observation;
      // The snapshot replaces the old log, and the entries that it covers are unknown.
      cut(log, 1);
      write(log, index, [entryTerm], [hash]);
    } else if (observation?.type === 'raft-recovered') {
      const { lastIndex, terms, hashes } = observation;
      cut(this.of(node), lastIndex + 1);
      write(this.of(node), lastIndex - terms.length + 1, terms, hashes);
    }
  }
}

/** Tracks which members believe that they are the leader. */
export class ObservedLeaders implements Observer {
  readonly watches = ['raft-became-leader', 'raft-became-follower', 'raft-recovered'];
  private readonly terms = new Map<string, number>();

  /** Returns the member's term if it is a leader, otherwise undefined. */
  termOf(node: string): number | undefined {
    return this.terms.get(node);
  }

  ofTerm(term: number): string | undefined {
    for (const [node, led] of this.terms) if (led === term) return node;
    return undefined;
  }

  observe(record: ObservedRecord): void {
    const observation = raftObservation(record);
    if (observation?.type === 'raft-became-leader') this.terms.set(record.node, observation.term);
    else this.terms.delete(record.node);
  }
}

function cut(log: ObservedLog, fromIndex: number): void {
  log.terms.length = Math.min(log.terms.length, fromIndex);
  log.hashes.length = Math.min(log.hashes.length, fromIndex);
}

function write(log: ObservedLog, fromIndex: number, terms: readonly number[], hashes: readonly number[]): void {
  while (log.hashes.length < fromIndex) {
    log.terms.push(0);
    log.hashes.push(UNKNOWN_HASH);
  }
  for (let i = 0; i < terms.length; i++) {
    log.terms[fromIndex + i] = terms[i] ?? 0;
    log.hashes[fromIndex + i] = hashes[i] ?? UNKNOWN_HASH;
  }
}
