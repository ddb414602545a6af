import type { Program } from '../../runtime/actor/actor.js';
import type { NodeId } from '../../runtime/actor/address.js';
import type { Random } from '../../runtime/ports.js';
import { STORAGE_FAULT_POINTS } from '../../runtime/storage/index.js';
import { RAFT_FAULT_POINTS, type ConfigurationChange, type RaftParameters } from '../../protocols/raft/index.js';
import { builtInScenario } from '../../sim/define-scenario.js';
import type { Scenario, Setup, WorkItem } from '../../sim/index.js';
import {
  administrator,
  journalPrograms,
  journalProperties,
  membershipProperties,
  PROBE,
  type Transition,
} from '../raft/index.js';
import { drawProtections, isBare, whyUnprotectedClusterMayStall } from './raft-protections.js';
import { pickOne } from '../../sim/faults/draws.js';

const FAULT_MS = 15_000;
// The time allowed for recovery. It is longer than in other scenarios because half of the seeds disable PreVote.
// Removed members, and members that do not yet know that they are voters, then disrupt elections, so an election
// succeeds only by chance.
const HEAL_MS = 15_000;
const NODES = Object.freeze(['n1', 'n2', 'n3', 'n4', 'n5', 'n6']);
const FOUNDERS = 3;

const TIMINGS = Object.freeze([
  { electionTimeoutMs: { min: 40, max: 100 }, heartbeatMs: 15 },
  { electionTimeoutMs: { min: 150, max: 300 }, heartbeatMs: 30 },
  { electionTimeoutMs: { min: 300, max: 600 }, heartbeatMs: 60 },
]);

const programs: Readonly<Record<string, Program>> = Object.freeze({
  ...journalPrograms,
  administrator: (_node, params) => [
    {
      name: 'administrator',
      definition: administrator,
      params: params as { members: readonly string[]; timeoutMs: number },
    },
  ],
});

/**
 * Three of six nodes bootstrap a group that replicates a journal. While a client appends and reads, an administrator
 * adds, promotes, demotes, replaces and removes members, one or several at a time. Joint configurations end either
 * automatically or on request.
 */
export const raftMembershipScenario: Scenario = builtInScenario({
  name: 'raft-membership',
  programs,
  setup,
  faultMs: FAULT_MS,
  healMs: HEAL_MS,
  faults: {
    // A group can shrink to one voter, and cannot survive the loss of that voter's disk.
    maxDiskLost: 0,
    faultPoints: [...STORAGE_FAULT_POINTS, ...RAFT_FAULT_POINTS],
    reactToMessages: ['request-vote', 'vote', 'append-entries', 'append-accepted', 'install-snapshot'],
    reactTo: ['raft-became-leader', 'raft-configured', 'raft-voted', 'change-completed'],
  },
  whyNotOwed,
  properties: {
    always: { ...journalProperties.always, ...membershipProperties.always },
    eventually: { ...journalProperties.eventually, ...membershipProperties.eventually },
    sometimes: { ...membershipProperties.sometimes },
  },
  followEvery: 40,
});

/**
 * Returns the reason to skip the liveness checks, or undefined if they apply. Without `leaderStickiness` they are
 * skipped: a member that does not know it was removed keeps starting elections, and deposes every leader (Raft thesis
 * §4.2.3).
 */
function whyNotOwed(setup: Setup, core: readonly NodeId[]): string | undefined {
  const { leaderStickiness = true } = (setup.nodes[0]?.params ?? {}) as Partial<RaftParameters>;
  return leaderStickiness
    ? whyUnprotectedClusterMayStall(setup, core)
    : 'without leader stickiness, a removed member can keep deposing leaders';
}

function setup(random: Random): Setup {
  const timing = pickOne(random, TIMINGS);
  const protections = drawProtections(random);
  const memberParams = {
    ...timing,
    ...protections,
    ...(isBare(protections) ? { heartbeatMs: Math.floor(timing.electionTimeoutMs.min / 2) } : {}),
    members: NODES.slice(0, FOUNDERS),
    maxEntriesPerAppend: pickOne(random, [1, 8, 64]),
    maxAppendsInFlight: pickOne(random, [1, 8]),
    compactAfterEntries: pickOne(random, [5, 40, 10_000, 10_000]),
    keepEntries: pickOne(random, [0, 3, 20]),
    snapshotChunkBytes: pickOne(random, [100, 1000, 65_536]),
    forwardTimeoutMs: 1000,
  };
  const workload = [...drawOperations(random), ...drawChanges(random)].sort((a, b) => a.atMs - b.atMs);
  const sessionIdleEntries = pickOne(random, [0, 0, 10, 40]);
  const clientParams = { members: NODES, timeoutMs: 1500 };
  return {
    nodes: [
      ...NODES.map((id) => ({ id, program: 'member', params: memberParams, role: 'server' as const })),
      { id: 'c1', program: 'client', params: { ...clientParams, sessionIdleEntries }, role: 'client' },
      { id: 'admin', program: 'administrator', params: clientParams, role: 'client' },
    ],
    workload,
  };
}

function drawOperations(random: Random): WorkItem[] {
  const workload: WorkItem[] = [];
  const pauseMs = pickOne(random, [50, 200]);
  const add = (id: string, atMs: number, type: 'append' | 'count' | 'transfer'): void => {
    workload.push({ atMs, to: 'c1/client', message: { type, id } });
  };
  let n = 0;
  for (let atMs = random.between(100, 1500); atMs < FAULT_MS; atMs += random.between(1, 2 * pauseMs)) {
    const drawn = random.between(0, 99);
    add(`c1/${++n}`, atMs, drawn === 0 ? 'transfer' : drawn < 40 ? 'count' : 'append');
  }
  for (let probe = 1; probe <= 3; probe++) {
    add(`${PROBE}/c1/${probe}`, FAULT_MS + Math.floor(HEAL_MS / 2) + random.between(0, 500), 'append');
  }
  return workload;
}

const TRANSITIONS: readonly Transition[] = Object.freeze([
  'auto',
  'auto',
  'auto',
  'simple',
  'joint',
  'joint-auto',
  'leave',
] as const);
const KINDS = Object.freeze(['add-voter', 'add-voter', 'add-learner', 'remove'] as const);

function drawChanges(random: Random): WorkItem[] {
  const workload: WorkItem[] = [];
  const pauseMs = pickOne(random, [100, 500, 1500]);
  const add = (id: string, atMs: number, changes: readonly ConfigurationChange[], transition: Transition): void => {
    workload.push({ atMs, to: 'admin/administrator', message: { type: 'change', id, changes, transition } });
  };
  let n = 0;
  for (let atMs = random.between(100, 800); atMs < FAULT_MS; atMs += random.between(1, 2 * pauseMs)) {
    const transition = pickOne(random, TRANSITIONS);
    const count = transition === 'leave' ? 0 : random.between(1, 3);
    const changes = Array.from({ length: count }, () => drawChange(random));
    add(`change/${++n}`, atMs, changes, transition);
  }
  const probeMs = FAULT_MS + Math.floor(HEAL_MS / 2);
  add(`${PROBE}/leave`, probeMs, [], 'leave');
  const changes = Array.from({ length: random.between(1, 3) }, () => drawChange(random));
  add(`${PROBE}/change`, probeMs + random.between(500, 1500), changes, 'auto');
  return workload;
}

function drawChange(random: Random): ConfigurationChange {
  const node = pickOne(random, NODES);
  return { change: pickOne(random, KINDS), node };
}
