import type { NodeId } from '../../runtime/actor/address.js';
import type { RaftParameters } from '../../protocols/raft/index.js';
import type { Monitor } from '../../sim/properties/property.js';
import { raftObservation } from '../../sim/protocol-checks/raft/observed-log.js';
import { unlessFounderIsLost } from './lost-founder.js';

interface Leadership {
  readonly node: NodeId;
  readonly term: number;
  readonly fromMs: number;
  untilMs: number;
}

/**
 * The time allowed for electing a leader, as a multiple of the maximum election timeout. Split votes and delayed
 * messages can use up several timeouts.
 */
const TIMEOUTS = 12;

/**
 * Checks that, after the faults are healed, a healthy member becomes leader within a bounded number of election
 * timeouts. An existing leader counts too, unless a later term has had a leader.
 * @param fromMs When the faults are healed, in simulated ms. Default: the end of the run's fault phase.
 */
export function leaderReturns(fromMs?: number): () => Monitor {
  return unlessFounderIsLost(() => {
    const leaderships: Leadership[] = [];
    const end = (node: NodeId | undefined, atMs: number): void => {
      const last = leaderships.findLast((leadership) => node === undefined || leadership.node === node);
      if (last !== undefined) last.untilMs = Math.min(last.untilMs, atMs);
    };
    return {
      watches: ['raft-became-leader', 'raft-became-follower', 'raft-recovered', 'node-crashed'],
      observe(record) {
        const { node } = record;
        const atMs = record.atUs / 1000;
        const observation = raftObservation(record);
        if (observation?.type !== 'raft-became-leader') {
          end(node, atMs);
          return undefined;
        }
        const { term } = observation;
        // Ignore the leader of an earlier term. Its election can be reported late if its disk is slow.
        if (term < (leaderships.at(-1)?.term ?? 0)) return undefined;
        end(undefined, atMs);
        leaderships.push({ node, term, fromMs: atMs, untilMs: Infinity });
        return undefined;
      },
      end({ core, simulatedMs, setup, healedAtMs = 0 }) {
        const healedMs = fromMs ?? healedAtMs;
        const timeoutsMs = setup.nodes
          .filter(({ role }) => role === 'server')
          .map(({ params }) => (params as RaftParameters).electionTimeoutMs.max);
        const boundMs = TIMEOUTS * Math.max(...timeoutsMs);
        const counted = leaderships.filter(({ node, untilMs }) => core.includes(node) && untilMs > healedMs);
        const sinceMs = Math.max(healedMs, Math.min(simulatedMs, ...counted.map((leadership) => leadership.fromMs)));
        if (sinceMs - healedMs <= boundMs) return undefined;
        return `there was no leader for ${Math.round(sinceMs - healedMs)} ms after healing; the limit is ${boundMs} ms (${TIMEOUTS} election timeouts)`;
      },
    };
  });
}
