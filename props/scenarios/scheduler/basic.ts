import type { NodeId } from '../../../runtime/actor/address.js';
import type { Program } from '../../../runtime/actor/actor.js';
import type { Plain, PlainObject } from '../../../runtime/schema/data.js';
import type { Random } from '../../../runtime/ports.js';
import type { Coordinator } from '../../../protocols/coordinator/index.js';
import { STORAGE_FAULT_POINTS } from '../../../runtime/storage/index.js';
import { etcdCoordinator } from '../../../protocols/etcd/index.js';
import { GOSSIP_FAULT_POINTS, gossipCoordinator } from '../../../protocols/gossip/index.js';
import { LEASE_FAULT_POINTS, leaseCoordinator } from '../../../protocols/lease/index.js';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import { RAFT_FAULT_POINTS } from '../../../protocols/raft/index.js';
import { STORE_CLIENT_FAULT_POINTS } from '../../../protocols/recipes/client/client.js';
import {
  SCHEDULER_FAULT_POINTS,
  schedulerActors,
  sink,
  SINK_ACTOR,
  type TaskDefinition,
} from '../../../scheduler/index.js';
import { storeUpgrader, UPGRADER_ACTOR, type ClusterNodes } from '../../../scheduler/upgrade/index.js';
import { NEWEST_VERSION, OLDEST_VERSION } from '../../../scheduler/model/index.js';
import { builtInScenario } from '../../../sim/define-scenario.js';
import type { NodePlan, Scenario, Setup, SwarmOptions } from '../../../sim/index.js';
import { smallerMemberships } from '../../../sim/minimise/smaller-memberships.js';
import { withFailureProperties } from '../../scheduler/failures.js';
import { whileHistoryKeeps } from '../../scheduler/retention/recreated-runs.js';
import {
  ALL_OPERATIONS,
  DEFAULT_TASKS,
  drawBacklog,
  drawLimits,
  drawOperations,
  drawOptions,
  drawOverlaps,
  drawPriorities,
  drawRhythm,
  drawTaskBursts,
  drawUnenforceableLimits,
  drawWorkflows,
  drawWorkload,
  schedulerFigures,
  simulatedProperties,
  simulateTaskWork,
  SINK_NODE,
  submitter,
  type DrawnOptions,
} from '../../scheduler/index.js';
import { drawShortIntervals, drawLostCampaignResponses, withStoreFailures } from '../../scheduler/store-failures.js';
import { drawFailingTasks } from '../../scheduler/workloads/tasks/failing-tasks.js';
import { observingWork } from '../../scheduler/workloads/instrumented.js';
import { withLongIntervals } from '../../scheduler/drawn-options.js';
import { pickOne } from '../../../sim/faults/draws.js';
import { nodesWith } from '../nodes.js';

const FAULT_MS = 30_000;
const HEAL_MS = 30_000;
const MEMBERS = 3;
/** The cluster sizes to pick from. Three is favoured because five members take twice as long to simulate. */
const MEMBERS_DRAWN = Object.freeze([3, 3, 3, 5]);
const CLIENTS = Object.freeze(['c1', 'c2']);
const STORE = 'store';
const CLIENT_TIMEOUT_MS = 3_000;

/**
 * The parameters of these scenarios. If `tasks` is given, all of them run unchanged on three members with default
 * timeouts, so that coordinators can be compared.
 */
interface SchedulerScenarioParams {
  /** Tasks to run instead of the built-in ones, such as those of a definitions file. */
  readonly tasks?: readonly TaskDefinition[];
  /** How many times each task is submitted, except for cron tasks. Default: 3. */
  readonly copies?: number;
}

interface NodeParams {
  readonly members: readonly NodeId[];
  readonly options: DrawnOptions;
  readonly clientTimeoutMs: number;
  /** The highest cluster version that the nodes support. */
  readonly newestVersion: number;
  /**
   * If true, workers emit an observation whenever they start or finish executing an attempt. The checks added by
   * `withRealWorkProperties` read these observations.
   */
  readonly observesWork?: boolean;
}

const DEFAULT_PARAMS = Object.freeze({
  options: { scheduler: null, coordinator: null },
  clientTimeoutMs: CLIENT_TIMEOUT_MS,
  newestVersion: NEWEST_VERSION,
});

/** Fills in missing node parameters. A saved regression can have none. */
function nodeParams(params: Plain): NodeParams {
  return { members: ['n1', 'n2', 'n3'], ...DEFAULT_PARAMS, ...(params as NodeParams | null) };
}

function clusterNodes(params: Plain, stores: readonly NodeId[]): ClusterNodes {
  const { members, newestVersion } = nodeParams(params);
  // An artifact's setup can name a version at which this build does not start the scheduler.
  return { newest: Math.max(OLDEST_VERSION, newestVersion), members, stores };
}

/** The observation types that can trigger the injection of a fault. */
const REACT_TO = Object.freeze([
  'planner-active',
  'plan-committed',
  'attempt-claimed',
  'attempt-started',
  'attempt-reported',
  'effect-applied',
  'task-accepted',
]);

/** Faults that depose a planner, or that delay or reorder the store transactions of the old and the new planner. */
const DEPOSING_FAULTS = Object.freeze([
  'partition',
  'pause',
  'slow-node',
  'slow-link',
  'hold',
  'drop',
  'reorder',
  'fault-point',
]);

/** The parts of the scenario that depend on the coordinator. */
interface World {
  readonly stores: readonly string[];
  readonly faultPoints: readonly string[];
  /** Fault options in addition to the common ones. */
  readonly swarm?: SwarmOptions;
  /** The cluster sizes to pick from. Default: three or five. */
  readonly membersDrawn?: readonly number[];
  /** Randomly varies the built-in tasks. Default: leaves them unchanged. */
  readonly drawTasks?: (random: Random, tasks: readonly TaskDefinition[]) => readonly TaskDefinition[];
}

/**
 * Builds a scenario that runs the scheduler on one coordinator. Clients submit tasks, members schedule and run them,
 * and an external resource (the sink) checks the fencing tokens of their side effects. Faults are injected into every
 * node except the sink and the clients.
 */
function schedulerScenario(coordinator: Coordinator, world: World): Scenario {
  const { stores, faultPoints, swarm = {} } = world;
  const programs: Readonly<Record<string, Program>> = {
    member(node, params) {
      const { members, options, observesWork = false } = nodeParams(params);
      // Each node has an auditor actor, which keeps a copy of the store and reports changes to the properties. An
      // auditor pauses if the store has more than `auditRecordsMax` records. Disable that limit (0) unless the scenario
      // sets one.
      const actors = schedulerActors(
        coordinator.guarantees,
        {
          auditRecordsMax: 0,
          ...(options.scheduler as object | null),
        },
        clusterNodes(params, stores),
      );
      return [
        ...coordinator.memberActors(node, { members, stores }, options.coordinator),
        ...(observesWork ? observingWork(actors) : actors),
      ];
    },
    store(node, params) {
      const { members, options } = nodeParams(params);
      return [
        ...coordinator.storeActors(node, { members, stores }, options.coordinator),
        { name: UPGRADER_ACTOR, definition: storeUpgrader, params: clusterNodes(params, stores) },
      ];
    },
    sink: () => [{ name: SINK_ACTOR, definition: sink, params: null }],
    client(_node, params) {
      const { members, clientTimeoutMs: timeoutMs } = nodeParams(params);
      return [{ name: 'client', definition: submitter, params: { members, timeoutMs } }];
    },
  };
  return builtInScenario({
    name: `scheduler-${coordinator.name}`,
    programs,
    setup: (random, params) => setup(random, params, coordinator.name, world),
    shrinkSetup: (setup) => smallerMemberships(setup, MEMBERS),
    faultMs: FAULT_MS,
    healMs: HEAL_MS,
    faults: {
      reactTo: REACT_TO,
      leavesBroken: true,
      faultPoints: [...STORAGE_FAULT_POINTS, ...SCHEDULER_FAULT_POINTS, ...STORE_CLIENT_FAULT_POINTS, ...faultPoints],
      ...swarm,
    },
    ...(coordinator.guarantees.consistency === 'linearizable' ? {} : { whyNotOwed: () => undefined }),
    properties: whileHistoryKeeps(simulatedProperties(coordinator.guarantees)),
    gauge: schedulerFigures,
    simulateWork: simulateTaskWork,
    // Check coverage only after 200 seeds. The rarest `sometimes` property is reached in about one seed in 50.
    sometimesAfterSeeds: 200,
  });
}

function setup(random: Random, params: Plain, coordinator: Coordinator['name'], world: World): Setup {
  const { stores, membersDrawn = MEMBERS_DRAWN, drawTasks = (_random, all) => all } = world;
  const { tasks, copies = 3 } = (params ?? {}) as SchedulerScenarioParams;
  const countDrawn = pickOne(random, membersDrawn);
  const options = drawOptions(random, coordinator, countDrawn);
  const drawn = {
    count: countDrawn,
    options: coordinator === 'raft' ? withLongIntervals(options) : options,
    clientTimeoutMs: random.between(0, 1) === 0 ? CLIENT_TIMEOUT_MS : 500,
    newestVersion: NEWEST_VERSION,
  };
  // A quarter of the seeds have no dispatcher, so that claiming is also checked on stores that promise more than gossip.
  const isClaiming = random.between(0, 3) === 0 && tasks === undefined && coordinator !== 'gossip';
  if (isClaiming)
    drawn.options = {
      ...drawn.options,
      scheduler: { ...(drawn.options.scheduler as PlainObject | null), assigns: false },
    };
  const { count, ...settings } = tasks === undefined ? drawn : { count: MEMBERS, ...DEFAULT_PARAMS };
  const members = Array.from({ length: count }, (_, n) => `n${n + 1}`);
  const ofAll = { members, ...settings, observesWork: true };
  const node = nodesWith(ofAll);
  const workload = drawWorkload(random, {
    tasks: tasks ?? drawTasks(random, DEFAULT_TASKS),
    operations: tasks === undefined ? drawOperations(random) : ALL_OPERATIONS,
    clients: CLIENTS,
    faultMs: FAULT_MS,
    copies,
  });
  const isVaried = tasks === undefined && !isClaiming;
  const overlapping = isVaried ? drawOverlaps(random, workload) : workload;
  // Workflows need a dispatcher, and a cluster on the gossip coordinator has none.
  const isConducted = isVaried && coordinator !== 'gossip';
  const workflows = isConducted ? drawWorkflows(random, CLIENTS, FAULT_MS) : [];
  const all = [...overlapping, ...workflows].sort((a, b) => a.atMs - b.atMs);
  const queued = isConducted
    ? drawLimits(random, drawPriorities(random, all))
    : isVaried
      ? drawUnenforceableLimits(random, all)
      : all;
  const bursts = isConducted ? drawTaskBursts(random, CLIENTS, FAULT_MS) : [];
  const usual = {
    nodes: [
      ...members.map((id) => node(id, 'member', 'server')),
      ...stores.map((id) => node(id, 'store', 'store')),
      ...CLIENTS.map((id) => node(id, 'client', 'client')),
      { ...node(SINK_NODE, 'sink', 'sink'), params: null },
    ],
    workload: [...queued, ...bursts].sort((a, b) => a.atMs - b.atMs),
  };
  return tasks === undefined ? drawBacklog(random, usual, { faultMs: FAULT_MS, isDispatched: isConducted }) : usual;
}

/** The scheduler on Raft, which the members run themselves. */
export const schedulerRaftScenario: Scenario = schedulerScenario(raftCoordinator, {
  stores: [],
  faultPoints: RAFT_FAULT_POINTS,
  swarm: { scripted: (setup, random) => drawShortIntervals(setup, random, FAULT_MS) },
});

/**
 * The scheduler on a single-node lease store. The store does not check leadership itself, so only the transaction guard
 * can reject a late request from a deposed planner.
 */
export const schedulerLeaseScenario: Scenario = schedulerScenario(leaseCoordinator, {
  stores: [STORE],
  // The `resign-early` fault points make the planner or dispatcher give up leadership while it has requests in flight.
  // Each is listed twice to double its chance of being picked.
  faultPoints: [
    ...LEASE_FAULT_POINTS,
    'planner.resign-early',
    'planner.resign-early',
    'dispatcher.resign-early',
    'dispatcher.resign-early',
  ],
  swarm: {
    reactAgain: true,
    // The scheduler's shared time follows the majority of the members' clocks. Inject clock jumps often, so that a
    // majority is sometimes wrong.
    oftenOnly: [...DEPOSING_FAULTS, 'clock-jump'],
    reactToMessages: ['store-execute', 'store-watch-batch'],
  },
  // Also test a single member, where one clock jump is enough to make the scheduler's shared time wrong.
  membersDrawn: [...MEMBERS_DRAWN, 1],
  drawTasks: drawRhythm,
});

/**
 * The scheduler on etcd. etcd is simulated by a lease store that receives each retry as a separate request, and
 * therefore cannot deduplicate retries. A retried write must still take effect only once.
 */
export const schedulerEtcdScenario: Scenario = schedulerScenario(etcdCoordinator, {
  stores: [STORE],
  faultPoints: [...LEASE_FAULT_POINTS, 'planner.resign-early'],
  swarm: {
    reactAgain: true,
    oftenOnly: DEPOSING_FAULTS,
    reactToMessages: ['store-execute', 'store-executed'],
    scripted: drawLostCampaignResponses,
  },
});

/** The scheduler on gossip, without a quorum or a store. */
export const schedulerGossipScenario: Scenario = schedulerScenario(gossipCoordinator, {
  stores: [],
  faultPoints: GOSSIP_FAULT_POINTS,
});

/** The scenarios whose coordinator has a dispatcher. */
export const DISPATCHED_WORLDS = Object.freeze([schedulerRaftScenario, schedulerLeaseScenario, schedulerEtcdScenario]);

/** Names one of `DISPATCHED_WORLDS` in each node's parameters, as the base of this seed. */
export function inWorld({ name }: Scenario, nodes: readonly NodePlan[]): NodePlan[] {
  return nodes.map((node) => ({ ...node, params: { ...(node.params as PlainObject | null), world: name } }));
}

/** Returns a node program that delegates to the program of the same name in the scenario that `inWorld` named. */
export function ofWorld(program: string): Program {
  return (node, params) => {
    const world = DISPATCHED_WORLDS.find(({ name }) => name === (params as PlainObject)['world']);
    return world?.programs[program]?.(node, params) ?? [];
  };
}

/** Failing tasks with failure classes and circuit breakers, with frequent dispatcher failovers. */
export const schedulerFailuresScenario: Scenario = Object.freeze<Scenario>({
  ...schedulerLeaseScenario,
  name: 'scheduler-failures',
  faults: withStoreFailures(schedulerLeaseScenario),
  setup: (random) => schedulerLeaseScenario.setup(random, { tasks: drawFailingTasks(random), copies: 4 }),
  properties: withFailureProperties(simulatedProperties(leaseCoordinator.guarantees)),
});

export const SCHEDULER_SCENARIOS = Object.freeze({
  raft: schedulerRaftScenario,
  lease: schedulerLeaseScenario,
  etcd: schedulerEtcdScenario,
  gossip: schedulerGossipScenario,
});
