import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import type { Random } from '../../../runtime/ports.js';
import type { PlainObject } from '../../../runtime/schema/data.js';
import { SESSION_LIMITS } from '../../../scheduler/remote-client/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { NodePlan, PlannedFault, Scenario, Setup, WorkItem } from '../../../sim/index.js';
import { optionsOf } from '../../scheduler/drawn-options.js';
import {
  ALL_OPERATIONS,
  DEFAULT_TASKS,
  drawLimits,
  drawOptions,
  drawWorkflows,
  drawWorkload,
  simulatedProperties,
} from '../../scheduler/index.js';
import { survivingCrashes } from '../../scheduler/remote/producer.js';
import { remoteWorkerActors, type RemoteWorkerParams } from '../../scheduler/remote/remote-worker.js';
import { SESSION_WATCHER } from '../../scheduler/remote/session-watcher.js';
import { attemptsSurviveTheirMember, withSessionProperties } from '../../scheduler/remote/sessions.js';
import { whileHistoryKeeps } from '../../scheduler/retention/recreated-runs.js';
import { withStoreFailures } from '../../scheduler/store-failures.js';
import { withLongWorkProperties } from '../../scheduler/workers/long-work.js';
import { oneIn } from '../../scheduler/workloads/draws.js';
import { task } from '../../scheduler/workloads/tasks/default-tasks.js';
import { drawLongTasks, simulateLongWork } from '../../scheduler/workloads/tasks/long-tasks.js';
import { TENANT } from '../../scheduler/workloads/tasks/routed-tasks.js';
import { withOptions, withParams } from './any-coordinator.js';
import { schedulerEtcdScenario, schedulerLeaseScenario, schedulerRaftScenario } from './basic.js';

const FAULT_MS = 15_000;
const HEAL_MS = 25_000;
const PRODUCERS = Object.freeze(['c1', 'c2']);
const WORKERS = Object.freeze(['w1', 'w2', 'w3']);
const MEMBERS = Object.freeze(['n1', 'n2', 'n3']);

const properties = withSessionProperties(withLongWorkProperties(simulatedProperties(raftCoordinator.guarantees)));

function workerNode(random: Random, setup: Setup, id: string, given: Partial<RemoteWorkerParams>): NodePlan {
  const { abortGraceMs = 0 } = optionsOf(setup);
  const worker = {
    members: MEMBERS,
    slots: random.between(3, 6),
    offer: {},
    leaseMs: SESSION_LIMITS.leaseMsDefault,
    abortGraceMs,
    isBalanced: oneIn(random, 3),
    // A balancer that keeps using a member that is down for good would be a fault that never ends.
    healthChecksAfterMs: FAULT_MS,
    // A late copy arrives after its attempt, or even its session, has been cleaned up.
    repeatMs: pickOne(random, [5, 300, 4_000]),
    ...given,
  };
  const { offer } = worker;
  // The properties read a node's offer from its scheduler options.
  return { id, program: 'remote-worker', role: 'client', params: { worker, options: { scheduler: { offer } } } };
}

function drawWork(random: Random): readonly WorkItem[] {
  const usual = DEFAULT_TASKS.filter(({ id }) => id !== 'every-second' && id !== 'in-berlin');
  const tasks = [
    ...(oneIn(random, 3) ? drawLongTasks(random) : usual),
    task(`${TENANT}:report`, { schedule: { kind: 'now' } }),
  ];
  const items = drawWorkload(random, {
    tasks,
    operations: ALL_OPERATIONS,
    clients: PRODUCERS,
    faultMs: FAULT_MS,
    copies: 3,
  });
  const workflows = oneIn(random, 3) ? drawWorkflows(random, PRODUCERS, FAULT_MS) : [];
  const redeploy = { atMs: random.between(1_000, FAULT_MS), to: 'w1/worker', message: { type: 'redeploy' } };
  return [...drawLimits(random, [...items, ...workflows]), redeploy].sort((left, right) => left.atMs - right.atMs);
}

/** The simulator injects only network faults into clients, so their crashes and pauses are scripted. */
function drawClientFaults(random: Random): readonly PlannedFault[] {
  return Array.from({ length: random.between(0, 5) }, (_, n) => ({
    name: `client-fault-${n}`,
    fault: pickOne(random, ['crash', 'pause', 'partition']),
    at: { ms: random.between(1_000, FAULT_MS - 1) },
    target: { kind: 'node', node: pickOne(random, [...WORKERS, 'w1', 'w2', ...PRODUCERS]) },
    forMs: random.between(100, 6_000),
    params: {},
  }));
}

/** Cuts a worker off just after a renewal, so that its session has to last for the whole lease. */
function drawLastRenewal(random: Random): readonly PlannedFault[] {
  if (oneIn(random, 2)) return [];
  const at = oneIn(random, 3)
    ? { on: 'lease-confirmed', occurrence: random.between(1, 20) }
    : { on: 'lease-confirmed-by-resume', occurrence: random.between(1, 2) };
  return [{ name: 'last-renewal', fault: 'partition', at, target: { kind: 'observer' }, forMs: 5_000, params: {} }];
}

/** Holds back writes for longer than a lease: those of one member, so that its workers move, or those of all members. */
function drawLateWrites({ nodes }: Setup, random: Random): readonly PlannedFault[] {
  if (oneIn(random, 2)) return [];
  const { leaseMs } = (nodes.at(-1)!.params as { readonly worker: RemoteWorkerParams }).worker;
  const from = oneIn(random, 2) ? MEMBERS : [pickOne(random, MEMBERS)];
  const to = nodes.filter(({ role }) => role === 'server' || role === 'store').map(({ id }) => id);
  const at = { ms: random.between(3_000, FAULT_MS - leaseMs - 1_000) };
  const forMs = leaseMs + random.between(0, 1_000);
  return [
    { name: 'late-writes', fault: 'hold', at, target: { kind: 'links', from, to }, forMs, params: { order: 'sent' } },
  ];
}

/** Runs all attempts on remote workers, or in a quarter of the seeds on both them and the members. */
function remoteOn(world: Scenario, coordinator: 'raft' | 'lease' | 'etcd'): Scenario {
  const faults = withStoreFailures(world);
  return Object.freeze<Scenario>({
    ...world,
    name: `scheduler-remote-${coordinator}`,
    programs: {
      ...world.programs,
      member: (node, params) => [...world.programs['member']!(node, params), SESSION_WATCHER],
      client: (node, params) => world.programs['client']!(node, params).map(survivingCrashes),
      'remote-worker': (_node, params) => remoteWorkerActors((params as PlainObject)['worker'] as RemoteWorkerParams),
    },
    setup(random) {
      const idle = withParams(world.setup(random, { tasks: [] }), { options: drawOptions(random, coordinator) });
      const cluster = withOptions(idle, oneIn(random, 4) ? {} : { slots: 0 });
      const leaseMs = pickOne(random, [2_000, 3_000, 5_000]);
      const workers = WORKERS.map((id) =>
        workerNode(random, cluster, id, { leaseMs, offer: id === 'w3' ? { namespace: TENANT } : {} }),
      );
      return { ...cluster, nodes: [...cluster.nodes, ...workers], workload: drawWork(random) };
    },
    faultMs: FAULT_MS,
    healMs: HEAL_MS,
    faults: {
      ...faults,
      maxFaults: 12,
      reactTo: ['session-resumed', 'attempt-started', 'attempt-reported', 'task-accepted'],
      scripted: (setup, random) => [
        ...faults.scripted(setup, random),
        ...drawClientFaults(random),
        ...drawLateWrites(setup, random),
        ...drawLastRenewal(random),
      ],
    },
    simulateWork: simulateLongWork,
    properties: whileHistoryKeeps(properties),
  });
}

export const schedulerRemoteRaftScenario: Scenario = remoteOn(schedulerRaftScenario, 'raft');
export const schedulerRemoteLeaseScenario: Scenario = remoteOn(schedulerLeaseScenario, 'lease');
export const schedulerRemoteEtcdScenario: Scenario = remoteOn(schedulerEtcdScenario, 'etcd');

const WORLDS = Object.freeze([schedulerRemoteRaftScenario, schedulerRemoteLeaseScenario, schedulerRemoteEtcdScenario]);

/**
 * Workers with the default lease run long attempts. The only fault is the permanent crash of a member. Attempts survive
 * behind a load balancer only if it stops using that member, so these balancers have health checks.
 */
export const schedulerRemoteFailoverScenario: Scenario = Object.freeze<Scenario>({
  ...schedulerRemoteRaftScenario,
  name: 'scheduler-remote-failover',
  programs: Object.fromEntries(
    WORLDS.flatMap(({ name, programs }) =>
      Object.entries(programs).map(([role, program]) => [`${name}-${role}`, program]),
    ),
  ),
  setup(random) {
    const world = pickOne(random, WORLDS);
    const drawn = world.setup(random, null);
    const members = { ...drawn, nodes: drawn.nodes.filter(({ id }) => !WORKERS.includes(id)) };
    const cluster = withParams(members, { options: { scheduler: { slots: 0 }, coordinator: null } });
    const workers = WORKERS.map((id) => workerNode(random, cluster, id, { healthChecksAfterMs: 0 }));
    const simulate = { minDurationMs: 1_000, maxDurationMs: 14_000 };
    const tasks = [task('once', { schedule: { kind: 'now' }, maxAttempts: 1, timeoutMs: 60_000, simulate })];
    const operations = { ...ALL_OPERATIONS, cancels: false };
    return {
      nodes: [...cluster.nodes, ...workers].map((node) => ({ ...node, program: `${world.name}-${node.program}` })),
      workload: drawWorkload(random, { tasks, operations, clients: PRODUCERS, faultMs: FAULT_MS / 2, copies: 8 }),
    };
  },
  faults: {
    maxFaults: 0,
    scripted: (_setup, random) => [
      {
        name: 'member-dies',
        fault: 'crash',
        at: { ms: random.between(4_000, FAULT_MS - 1) },
        target: { kind: 'node', node: pickOne(random, MEMBERS) },
        params: {},
        outlastsHealing: true,
      },
    ],
  },
  properties: {
    ...properties,
    always: { ...properties.always, 'attempts-survive-their-member': attemptsSurviveTheirMember },
  },
});
