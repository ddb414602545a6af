import type { Plain } from '../../runtime/schema/data.js';
import type { Random } from '../../runtime/ports.js';
import { STORAGE_FAULT_POINTS } from '../../runtime/storage/index.js';
import { RAFT_FAULT_POINTS, raftParameters, type RaftParameters } from '../../protocols/raft/index.js';
import { pickOne } from '../../sim/faults/draws.js';
import { builtInScenario } from '../../sim/define-scenario.js';
import { smallerMemberships, type Scenario, type Setup, type WorkItem } from '../../sim/index.js';
import { journalPrograms, journalProperties, leaderReturns, PROBE } from '../raft/index.js';
import { drawProtections, isBare, whyUnprotectedClusterMayStall } from './raft-protections.js';

const FAULT_MS = 15_000;
const HEAL_MS = 10_000;
const CLIENTS = Object.freeze(['c1', 'c2']);

/**
 * The Raft timings to pick from. Short election timeouts cause many elections per simulation, and the defaults cause
 * few. A slow link's latency exceeds some of these timeouts. With a wide timeout range, an isolated leader takes a long
 * time to step down, while its successor is elected quickly.
 */
const TIMINGS = Object.freeze([
  { electionTimeoutMs: { min: 40, max: 100 }, heartbeatMs: 15 },
  { electionTimeoutMs: { min: 150, max: 170 }, heartbeatMs: 30 },
  { electionTimeoutMs: { min: 300, max: 600 }, heartbeatMs: 60 },
  { electionTimeoutMs: { min: 1000, max: 2000 }, heartbeatMs: 100 },
  { electionTimeoutMs: { min: 60, max: 1500 }, heartbeatMs: 30 },
  { electionTimeoutMs: { min: 200, max: 3000 }, heartbeatMs: 20 },
]);

/** Faults that depose leaders, truncate the tails of their logs and deliver stale responses. */
const DEPOSING_FAULTS = Object.freeze([
  'partition',
  'partition-one-way',
  'partition-bridge',
  'crash',
  'pause',
  'slow-link',
  'hold',
  'clog',
  'replay',
  'reorder',
  'slow-disk',
  'stalled-disk',
]);

/**
 * 3 or 5 members replicate a journal. Two clients append entries, read the count, retry failures, and send final
 * requests after the faults are healed.
 */
export const raftScenario: Scenario = builtInScenario({
  name: 'raft',
  programs: journalPrograms,
  setup,
  shrinkSetup: (setup) => smallerMemberships(setup, 3),
  faultMs: FAULT_MS,
  healMs: HEAL_MS,
  faults: {
    leavesBroken: true,
    faultPoints: [...STORAGE_FAULT_POINTS, ...RAFT_FAULT_POINTS],
    reactAgain: true,
    cutsSpareClients: true,
    oftenOnly: DEPOSING_FAULTS,
    reactToMessages: ['request-vote', 'vote', 'append-entries', 'append-accepted', 'install-snapshot'],
    // Without lease reads, safety does not depend on timing (Raft paper §5.6), so any clock drift is allowed.
    maxDriftPpm: 1_000_000,
    reactTo: ['raft-became-candidate', 'raft-became-leader', 'raft-voted', 'raft-appended', 'raft-truncated'],
  },
  whyNotOwed: whyUnprotectedClusterMayStall,
  properties: {
    ...journalProperties,
    eventually: { ...journalProperties.eventually, 'leader-returns': leaderReturns() },
  },
  followEvery: 40,
});

function setup(random: Random, params: Plain): Setup {
  const given = (params ?? {}) as { readonly members?: number };
  const count = given.members ?? pickOne(random, [3, 5]);
  const members = Array.from({ length: count }, (_, n) => `n${n + 1}`);
  const timing = pickOne(random, TIMINGS);
  const protections = drawProtections(random);
  const hasTails = random.between(0, 3) === 0;
  const drawn = {
    ...timing,
    ...protections,
    ...(isBare(protections) ? { heartbeatMs: Math.floor(timing.electionTimeoutMs.min / 2) } : {}),
    members,
    // Small batches and low limits on in-flight messages expose bugs that large values hide.
    maxEntriesPerAppend: pickOne(random, [1, 2, 8, 64]),
    maxAppendsInFlight: pickOne(random, [1, 2, 8]),
    compactAfterEntries: pickOne(random, [5, 40, 10_000, 10_000]),
    keepEntries: pickOne(random, [0, 3, 20]),
    snapshotChunkBytes: pickOne(random, [100, 1000, 65_536]),
    forwardTimeoutMs: pickOne(random, [100, 1000, 3000]),
    ...drawLimits(random),
    priorities: random.between(0, 3) === 0 ? { n1: 1, n2: 2 } : {},
    ...(hasTails ? { compactAfterEntries: 5, keepEntries: 0 } : {}),
  };
  // Use the same size for network chunks and disk writes, so that a snapshot that is sent in many chunks is also
  // written in many steps.
  const memberParams = { ...drawn, snapshotStepBytes: drawn.snapshotChunkBytes };
  const timeoutMs = pickOne(random, [200, 700, 1500]);
  const workload = drawWorkload(random, count, hasTails);
  // In some seeds, sessions expire quickly enough that a client can lose its session while it waits for a response.
  const sessionIdleEntries = pickOne(random, [0, 0, 10, 40]);
  const clientParams = (): Plain => {
    const isLoyal = random.between(0, 1) === 0;
    return { members, timeoutMs, sessionIdleEntries, isLoyal };
  };
  return {
    nodes: [
      ...members.map((id) => ({ id, program: 'member', params: memberParams, role: 'server' as const })),
      ...CLIENTS.map((id) => ({ id, program: 'client', params: clientParams(), role: 'client' as const })),
    ],
    workload,
  };
}

/**
 * Picks Raft's backpressure limits, and makes each one tiny in a third of the seeds. Tiny limits expose counters that
 * Raft never decrements, because Raft then stalls before the simulation ends.
 */
function drawLimits(random: Random): Partial<RaftParameters> {
  const { maxWaiting, maxUncommittedBytes, maxBytesPerAppend, maxBytesInFlight } = raftParameters({ members: ['n1'] });
  return {
    maxWaiting: pickOne(random, [8, maxWaiting, maxWaiting]),
    maxUncommittedBytes: pickOne(random, [100, maxUncommittedBytes, maxUncommittedBytes]),
    maxBytesPerAppend: pickOne(random, [60, maxBytesPerAppend, maxBytesPerAppend]),
    maxBytesInFlight: pickOne(random, [120, maxBytesInFlight, maxBytesInFlight]),
  };
}

/**
 * Generates the client operations. The mix is random: appends, a varying share of reads, and retries of requests that
 * completed long ago. Some reads go to all members simultaneously, because stale data on a member is detected only if
 * that member is read.
 * @param hasTails If true, generates many long bursts of appends, for members that take snapshots constantly. A deposed
 * leader's log can then be longer than the snapshot that it receives.
 */
function drawWorkload(random: Random, members: number, hasTails: boolean): WorkItem[] {
  const workload: WorkItem[] = [];
  /** How many of every ten operations are reads. */
  const counts = pickOne(random, [0, 1, 4, 8]);
  const polls = pickOne(random, [0, 1, 4]);
  const repetitions = pickOne(random, [0, 1, 3]);
  const [bursts, burstMost] = hasTails ? [12, 40] : [pickOne(random, [0, 2, 6]), 16];
  for (const client of CLIENTS) {
    const pauseMs = pickOne(random, [45, 120, 350]);
    let n = 0;
    for (let atMs = random.between(100, 1500); atMs < FAULT_MS; atMs += random.between(1, 2 * pauseMs)) {
      const id = `${client}/${++n}`;
      if (random.between(0, 19) < polls) workload.push(...poll(client, id, atMs, members));
      else if (random.between(0, 39) < repetitions)
        workload.push({ atMs, to: `${client}/client`, message: { type: 'repeat' } });
      else workload.push(operation(random, client, id, atMs, counts));
    }
    for (let number = 1; number <= bursts; number++) {
      workload.push(...burst(random, client, `${client}/burst-${number}`, members, burstMost));
    }
    for (let probe = 1; probe <= 3; probe++) {
      const atMs = FAULT_MS + Math.floor(HEAL_MS / 2) + random.between(0, 500);
      workload.push(operation(random, client, `${PROBE}/${client}/${probe}`, atMs, 0));
    }
  }
  const transfers = pickOne(random, [0, 1, 4]);
  for (let n = 1; n <= transfers; n++) {
    const atMs = random.between(1000, FAULT_MS);
    workload.push({ atMs, to: `${CLIENTS[0] ?? ''}/client`, message: { type: 'transfer', id: `transfer/${n}` } });
  }
  return workload.sort((a, b) => a.atMs - b.atMs);
}

function operation(random: Random, client: string, id: string, atMs: number, counts: number): WorkItem {
  const type = random.between(0, 9) < counts ? 'count' : 'append';
  return { atMs, to: `${client}/client`, message: { type, id } };
}

function poll(client: string, id: string, atMs: number, members: number): readonly WorkItem[] {
  return Array.from({ length: members }, (_, member) => ({
    atMs,
    to: `${client}/client`,
    message: { type: 'count', id: `${id}/${member}`, member },
  }));
}

/**
 * Sends many appends to one member simultaneously. If that member is a deposed leader, its log grows longer than the
 * other members' logs.
 */
function burst(random: Random, client: string, id: string, members: number, most: number): readonly WorkItem[] {
  const atMs = random.between(500, FAULT_MS);
  const member = random.between(0, members - 1);
  return Array.from({ length: random.between(2, most) }, (_, n) => ({
    atMs,
    to: `${client}/client`,
    message: { type: 'append', id: `${id}/${n + 1}`, member },
  }));
}
