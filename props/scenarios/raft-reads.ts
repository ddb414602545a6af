import type { Plain } from '../../runtime/schema/data.js';
import type { Random } from '../../runtime/ports.js';
import { STORAGE_FAULT_POINTS } from '../../runtime/storage/index.js';
import { RAFT_FAULT_POINTS } from '../../protocols/raft/index.js';
import { pickOne } from '../../sim/faults/draws.js';
import { builtInScenario } from '../../sim/define-scenario.js';
import { smallerMemberships, type Scenario, type Setup, type WorkItem } from '../../sim/index.js';
import { journalPrograms, journalProperties, leaseReadProperties, PROBE } from '../raft/index.js';
import { drawProtections, isBare, whyUnprotectedClusterMayStall } from './raft-protections.js';

const FAULT_MS = 15_000;
const HEAL_MS = 10_000;
const CLIENTS = Object.freeze(['c1', 'c2', 'c3']);
const MEMBERS = Object.freeze(['n1', 'n2', 'n3']);
/** The clock drift that members are configured to tolerate. Injected faults stay within it. */
const MAX_DRIFT_PPM = 20_000;

/**
 * Faults that threaten a leader's lease. Some cut the leader off while the other members elect a successor. Others make
 * those members forget that they granted the lease.
 */
const ISOLATING_FAULTS = Object.freeze([
  'partition',
  'partition-one-way',
  'partition-partial',
  'partition-bridge',
  'crash',
  'crash-loop',
  'hold',
  'slow-link',
  'latency-offset',
]);

/**
 * A read-heavy workload on three members. The leader serves reads from its lease in most seeds, and through ReadIndex
 * in the rest.
 */
export const raftReadsScenario: Scenario = builtInScenario({
  name: 'raft-reads',
  programs: journalPrograms,
  setup,
  shrinkSetup: (setup) => smallerMemberships(setup, 3),
  faultMs: FAULT_MS,
  healMs: HEAL_MS,
  faults: {
    // Faults that depose a leader or threaten its lease.
    faults: [
      'partition',
      'partition-one-way',
      'partition-partial',
      'partition-bridge',
      'crash',
      'crash-loop',
      'pause',
      'slow-node',
      'clock-drift',
      'slow-link',
      'latency-offset',
      'hold',
      'clog',
      'replay',
      'reorder',
      'stalled-disk',
      'fault-point',
    ],
    oftenOnly: ISOLATING_FAULTS,
    maxDriftPpm: MAX_DRIFT_PPM,
    faultPoints: [...STORAGE_FAULT_POINTS, ...RAFT_FAULT_POINTS],
    reactAgain: true,
    cutsSpareClients: true,
    reactToMessages: [
      'request-vote',
      'request-pre-vote',
      'vote',
      'append-entries',
      'append-accepted',
      'append-rejected',
      'timeout-now',
      'read-index',
    ],
    reactTo: ['raft-became-candidate', 'raft-became-leader', 'raft-voted', 'client-completed'],
  },
  whyNotOwed: whyUnprotectedClusterMayStall,
  properties: {
    always: { ...journalProperties.always, ...leaseReadProperties.always },
    eventually: journalProperties.eventually,
    sometimes: leaseReadProperties.sometimes,
  },
});

function setup(random: Random): Setup {
  const protections = drawProtections(random);
  // Lease reads require leader stickiness.
  const hasLeases = random.between(0, 7) > 0 && protections.leaderStickiness;
  const minMs = pickOne(random, [100, 250, 500, 1000]);
  const memberParams = {
    // With a wide range, a successor can be elected long before a partitioned leader steps down. Only the lease then
    // stops the old leader from serving reads.
    electionTimeoutMs: { min: minMs, max: pickOne(random, [2 * minMs, 1500, 1500]) },
    // With a longer heartbeat interval, a deposed leader learns of its successor later.
    heartbeatMs: isBare(protections)
      ? Math.floor(minMs / 2)
      : pickOne(random, [10, Math.floor(minMs / 5), Math.floor(minMs / 2)]),
    members: MEMBERS,
    compactAfterEntries: pickOne(random, [10, 10_000]),
    forwardTimeoutMs: 1000,
    ...protections,
    leaseReads: hasLeases ? { maxDriftPpm: MAX_DRIFT_PPM } : null,
  };
  const clientParams = (): Plain => ({
    members: MEMBERS,
    timeoutMs: pickOne(random, [150, 1500]),
    sessionIdleEntries: 0,
    isLoyal: random.between(0, 1) === 0,
    isHasty: random.between(0, 2) > 0,
  });
  return {
    nodes: [
      ...MEMBERS.map((id) => ({ id, program: 'member', params: memberParams, role: 'server' as const })),
      ...CLIENTS.map((id) => ({ id, program: 'client', params: clientParams(), role: 'client' as const })),
    ],
    workload: drawWorkload(random),
  };
}

/**
 * Most operations are reads, and in two thirds of the seeds nearly all are. In three quarters of the seeds, a client
 * reads from every member right after each append. This is the earliest chance to catch a deposed leader serving stale
 * data.
 */
function drawWorkload(random: Random): WorkItem[] {
  const workload: WorkItem[] = [];
  // With few writes, a member that is cut off from the leader still has an up-to-date log and can win an election.
  const appendsPerThousand = pickOne(random, [1, 8, 150]);
  const transfersPerThousand = pickOne(random, [0, 5, 20]);
  const confirm = random.between(0, 3) > 0;
  for (const client of CLIENTS) {
    const to = `${client}/client`;
    const append = (id: string, atMs: number): WorkItem => ({ atMs, to, message: { type: 'append', id, confirm } });
    const other = (type: 'count' | 'transfer', id: string, atMs: number): WorkItem => ({
      atMs,
      to,
      message: { type, id },
    });
    const pauseMs = pickOne(random, [12, 40, 120]);
    let n = 0;
    for (let atMs = random.between(100, 1500); atMs < FAULT_MS; atMs += random.between(1, 2 * pauseMs)) {
      const drawn = random.between(0, 999);
      const id = `${client}/${++n}`;
      if (drawn < transfersPerThousand) workload.push(other('transfer', id, atMs));
      else
        workload.push(drawn < transfersPerThousand + appendsPerThousand ? append(id, atMs) : other('count', id, atMs));
    }
    for (let probe = 1; probe <= 3; probe++) {
      const atMs = FAULT_MS + Math.floor(HEAL_MS / 2) + random.between(0, 500);
      const id = `${PROBE}/${client}/${probe}`;
      workload.push(probe === 2 ? other('count', id, atMs) : append(id, atMs));
    }
  }
  return workload.sort((a, b) => a.atMs - b.atMs);
}
