import type { Monitor } from '../../../sim/properties/property.js';
import { withExemptions } from '../../exemptions.js';
import { collecting } from '../../watching.js';

/**
 * How long a worker must have been dead before the check applies. A liveness probe may take 500 ms, and its response is
 * trusted for up to 200 ms. The remainder allows for late observations.
 */
const TOLERANCE_MS = 1_000;

interface Assignment {
  readonly name: string;
  /** The worker's node and incarnation. */
  readonly incarnation: string;
  /** When the run was due, in cluster time. */
  readonly dueMs: number;
}

/**
 * Checks that dead workers get no work from the dispatcher or from an API actor. The check covers workers that died
 * before the run became due. The scheduler detects dead workers with liveness probes. A worker may already fail its
 * probes while it is alive and connected to the store. Such a worker is exempt, because probes cannot detect its death.
 */
export function deadWorkersGetNoWork(): Monitor {
  const assignments = new Map<number, Assignment>();
  const diedMs = new Map<string, number>();
  const unreachable = new Set<string>();
  const latestIncarnations = new Map<string, string>();
  /** The largest offset of any node's cluster time from simulated time. */
  let offsetMs = -Infinity;
  const types = ['node-started', 'node-crashed', 'node-halted', 'cluster-time'] as const;
  return withExemptions((excuses) => ({
    ...collecting([...types, 'worker-unreachable', 'execution-changed'], (fact, { node, incarnation, atUs }) => {
      const atMs = atUs / 1000;
      if (fact.type === 'node-started') latestIncarnations.set(node, `${node}-${incarnation}`);
      else if (fact.type === 'cluster-time') offsetMs = Math.max(offsetMs, fact.clusterMs - atMs);
      else if (fact.type === 'worker-unreachable') unreachable.add(latestIncarnations.get(fact.worker) ?? '');
      else if (fact.type !== 'execution-changed') {
        // A node that crashed before `node-started` has no known process id. Skip it instead of defaulting to '', which
        // would match workflow runs, since they have no worker.
        const ended = latestIncarnations.get(node);
        if (ended !== undefined && !diedMs.has(ended)) diedMs.set(ended, atMs);
      } else if (fact.session !== undefined) {
        const name = `attempt ${fact.attempt} of ${fact.executionId}`;
        // A session id is `<node>-<incarnation>-<counter>`.
        assignments.set(fact.token, { name, incarnation: fact.session.replace(/-\d+$/, ''), dueMs: fact.notBeforeMs });
      }
    }),
    end() {
      for (const { name, incarnation, dueMs } of assignments.values()) {
        const deadForMs = dueMs - offsetMs - (diedMs.get(incarnation) ?? Infinity);
        if (excuses('worker not probed', unreachable.has(incarnation)) || deadForMs <= TOLERANCE_MS) continue;
        return `${name} was assigned to ${incarnation}, which died ${Math.floor(deadForMs)} ms before the run was due`;
      }
      return undefined;
    },
  }));
}
