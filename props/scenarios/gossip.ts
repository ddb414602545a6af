import type { NodeId } from '../../runtime/actor/address.js';
import type { Program } from '../../runtime/actor/actor.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { Random } from '../../runtime/ports.js';
import { STORAGE_FAULT_POINTS } from '../../runtime/storage/index.js';
import { GOSSIP_FAULT_POINTS, gossipCoordinator } from '../../protocols/gossip/index.js';
import { builtInScenario } from '../../sim/define-scenario.js';
import { smallerMemberships, type FaultPlan, type Scenario, type Setup, type WorkItem } from '../../sim/index.js';
import { gossipProperties, replicaUser } from '../gossip/index.js';
import { pickOne } from '../../sim/faults/draws.js';

const FAULT_MS = 20_000;
const HEAL_MS = 20_000;

/**
 * Short intervals, so that the protocol's worst-case bounds fit into the healing phase. With at most n = 8 members:
 * - Every member probes a dead member within 2n - 1 periods (SWIM section 4.3): 15 * 300 ms = 4.5 s. A member with the
 *   worst local health score takes 1.8 s longer, because its first periods are 4, 3 and 2 times as long.
 * - A suspicion lasts at least 4 * max(1, log10 n) * 300 ms = 1.2 s, and 4.8 s if no other member confirms it.
 * - An update reaches every member within log2 n = 3 gossip rounds of 60 ms, or with the next push/pull after 1.5 s.
 * - So all members know of a death 12.6 s after healing. The dead member's leases (at most 3 s) expire by 15.6 s, and
 *   the next anti-entropy round spreads that change.
 * - The two sides of a partition reconnect when one pings a member that it considers dead. That takes at most
 *   3 periods (2.7 s). Push/pull (1.5 s per round) then updates the other members.
 */
const TIMING = Object.freeze({
  probeIntervalMs: 300,
  probeTimeoutMs: 100,
  healthMax: 4,
  suspicionMultiplier: 4,
  suspicionMaxMultiplier: 4,
  gossipIntervalMs: 60,
  membershipSyncIntervalMs: 1500,
  deadProbePeriods: 3,
  registerSyncIntervalMs: 500,
  stabilisationMs: 600,
  siblingPrefixes: Object.freeze(['s/']),
});

/**
 * By this time, all suspicions from the fault phase have expired. Members that were wrongly declared dead have
 * announced that they are alive.
 */
const ACCURATE_FROM_MS = FAULT_MS + 4800 + 1500;

/**
 * How long members remember a dead node. The slowest member must detect the failure within this time. Otherwise it
 * could gossip the node back to members that have already forgotten it.
 */
const TOMBSTONE_MS = 15_000;

/**
 * How long the tombstone of a deleted key is kept. A member that missed the deletion must catch up before the tombstone
 * expires, or it would bring the key back, so this is 4 s longer than the fault phase. Tombstones from the first
 * seconds still expire before the simulation ends, which tests their removal.
 */
const REGISTER_TOMBSTONE_MS = FAULT_MS + 4000;

const KEYS = Object.freeze(['a', 'b', 'c', 'd', 'e']);
const LEASE_TTL_MAX_MS = 3000;

const programs: Readonly<Record<string, Program>> = Object.freeze({
  member: (node, params) => {
    const { members, options } = params as { readonly members: readonly NodeId[]; readonly options: Plain };
    return [
      ...gossipCoordinator.memberActors(node, { members, stores: [] }, options),
      { name: 'user', definition: replicaUser, params: null },
    ];
  },
  /** A member that is configured but never starts. */
  absent: () => [],
});

/**
 * 4 to 8 members write to a few shared registers, hold leases and campaign in one election, under every kind of fault.
 */
export const gossipScenario: Scenario = builtInScenario({
  name: 'gossip',
  programs,
  setup,
  shrinkSetup: (setup) => smallerMemberships(setup, 4),
  faultMs: FAULT_MS,
  healMs: HEAL_MS,
  faults: {
    reactTo: ['member-suspect', 'member-dead', 'member-left', 'refuted', 'elected'],
    leavesBroken: true,
    faultPoints: [...STORAGE_FAULT_POINTS, ...GOSSIP_FAULT_POINTS],
  },
  // Gossip needs no quorum, so progress is required however few members are healthy.
  whyNotOwed: () => undefined,
  core: drawCore,
  properties: gossipProperties(ACCURATE_FROM_MS),
});

function setup(random: Random, params: Plain): Setup {
  const given = (params ?? {}) as { readonly members?: number };
  const count = given.members ?? random.between(4, 8);
  const members = Array.from({ length: count }, (_, n) => `n${n + 1}`);
  const options = {
    ...TIMING,
    registersPerMessage: pickOne(random, [2, 64]),
    tombstoneMs: TOMBSTONE_MS,
    // In some seeds, tombstones outlast the simulation.
    registerTombstoneMs: pickOne(random, [REGISTER_TOMBSTONE_MS, 86_400_000]),
  };
  const absent = random.between(0, 3) === 0 ? members[random.between(0, count - 1)] : undefined;
  // `seeds` are the nodes that a member contacts to join the group. Half of the simulations leave the last member out
  // of that list.
  const seeds = random.between(0, 1) === 0 ? members : members.slice(0, -1);
  return {
    nodes: members.map((id) => ({
      id,
      program: id === absent ? 'absent' : 'member',
      params: { members: seeds, options },
      role: 'server' as const,
    })),
    workload: [
      ...drawWorkload(random, members),
      ...drawDeparture(
        random,
        members.filter((id) => id !== absent),
      ),
      ...drawPassing(random, members),
    ],
  };
}

/** In half of the seeds a member leaves the group. In half of those it rejoins later. */
function drawDeparture(random: Random, present: readonly NodeId[]): WorkItem[] {
  if (random.between(0, 1) > 0) return [];
  // Pick the last member more often. It is the only one that can be missing from the configured list of seed nodes, and
  // members never forget a node on that list.
  const from = random.between(0, 1) === 0 ? 0 : present.length - 1;
  const to = userOf(present[random.between(from, present.length - 1)] ?? '');
  const atMs = random.between(1000, 10_000);
  const departure: WorkItem = { atMs, to, message: { type: 'depart' } };
  if (random.between(0, 1) === 0) return [departure];
  return [departure, { atMs: atMs + random.between(1, 6000), to, message: { type: 'come-back' } }];
}

const PASSING_MS = 5000;

/**
 * Generates short-lived entries in the first seconds: a member joins an election and withdraws, and writes a
 * multi-value key and deletes it. This leaves time for the tombstones to expire before the simulation ends.
 */
function drawPassing(random: Random, members: readonly NodeId[]): WorkItem[] {
  const passing: WorkItem[] = [];
  for (let n = random.between(0, 3); n > 0; n--) {
    const to = userOf(pickOne(random, members));
    const atMs = random.between(200, PASSING_MS);
    const election = `passing-${n}`;
    const key = `s/passing-${n}`;
    passing.push({ atMs, to, message: { type: 'stand', election } });
    passing.push({ atMs: atMs + random.between(1, 400), to, message: { type: 'withdraw', election } });
    passing.push({ atMs, to, message: { type: 'write-sibling', key, value: `passing ${n}`, isBlind: true } });
    passing.push({ atMs: atMs + random.between(50, 1000), to, message: { type: 'erase-siblings', key } });
  }
  return passing;
}

function userOf(node: NodeId): string {
  return `${node}/user`;
}

/** Returns the members that leave and do not rejoin. */
function departed({ nodes, workload }: Setup): NodeId[] {
  const receives = (node: NodeId, type: string): boolean =>
    workload.some(({ to, message }) => to === userOf(node) && message.type === type);
  return nodes.map(({ id }) => id).filter((id) => receives(id, 'depart') && !receives(id, 'come-back'));
}

/**
 * Chooses the nodes that are healthy after the fault phase, and on which liveness is checked. Nodes that never started
 * or that left the group are excluded. Half of the seeds also exclude nodes that are still crashed when the fault phase
 * ends.
 */
function drawCore(setup: Setup, random: Random, { faults }: FaultPlan): readonly NodeId[] {
  const { nodes } = setup;
  const absent = nodes.filter(({ program }) => program === 'absent').map(({ id }) => id);
  const left = new Set([...absent, ...departed(setup)]);
  const leavesCrashed = random.between(0, 1) === 0;
  for (const { fault, target, at, forMs = Infinity } of faults) {
    const isLast = 'ms' in at && at.ms + forMs > FAULT_MS;
    if (leavesCrashed && fault === 'crash' && target.kind === 'node' && isLast) left.add(target.node);
  }
  return nodes.map(({ id }) => id).filter((id) => !left.has(id));
}

/** The operations that members perform. An operation's weight is the number of times it is listed. */
const OPERATIONS = Object.freeze([
  'write',
  'write',
  'write',
  'write',
  'write',
  'write-checked',
  'write-checked',
  'erase',
  'erase',
  'hold',
  'siblings',
  'siblings',
] as const);
type Operation = (typeof OPERATIONS)[number];

/**
 * Half of the seeds use all operations and the rest use a random subset, because one operation can mask a bug in
 * another.
 */
function drawOperations(random: Random): readonly Operation[] {
  const isThere = new Map([...new Set(OPERATIONS)].map((kind) => [kind, random.between(0, 1) === 0]));
  const some = OPERATIONS.filter((kind) => isThere.get(kind) === true);
  return random.between(0, 1) === 0 || some.length === 0 ? OPERATIONS : some;
}

function drawWorkload(random: Random, members: readonly NodeId[]): WorkItem[] {
  const workload: WorkItem[] = [];
  const operations = drawOperations(random);
  const pauseMs = pickOne(random, [60, 200, 800]);
  for (let n = 1, atMs = random.between(50, 500); atMs < FAULT_MS; n++, atMs += random.between(1, 2 * pauseMs)) {
    // Occasionally two members act at the same time, which produces concurrent writes.
    const burst = random.between(0, 3) === 0 ? 2 : 1;
    for (let i = 0; i < burst; i++) workload.push(drawOrder(random, members, operations, `${n}-${i}`, atMs));
  }
  return workload;
}

function drawOrder(
  random: Random,
  members: readonly NodeId[],
  operations: readonly Operation[],
  value: string,
  atMs: number,
): WorkItem {
  const to = `${pickOne(random, members)}/user`;
  const key = pickOne(random, KEYS);
  const kind = pickOne(random, operations);
  switch (kind) {
    case 'write':
      return { atMs, to, message: { type: 'write', key, value } };
    case 'write-checked':
      return { atMs, to, message: { type: 'write-checked', key, value, thinkMs: random.between(1, 500) } };
    case 'erase':
      return { atMs, to, message: { type: 'erase', key } };
    case 'hold': {
      const ttlMs = random.between(100, LEASE_TTL_MAX_MS);
      return { atMs, to, message: { type: 'hold', key: `held/${value}`, ttlMs } };
    }
    case 'siblings':
      return { atMs, to, message: drawSiblingOrder(random, `s/${key}`, value) };
  }
}

function drawSiblingOrder(random: Random, key: string, value: string): WorkItem['message'] {
  if (random.between(0, 5) === 0) return { type: 'erase-siblings', key };
  return { type: 'write-sibling', key, value, isBlind: random.between(0, 2) === 0 };
}
