import type { Coordinator, Guarantees } from '../../../protocols/coordinator/index.js';
import { etcdCoordinator } from '../../../protocols/etcd/index.js';
import { gossipCoordinator } from '../../../protocols/gossip/index.js';
import { leaseCoordinator } from '../../../protocols/lease/index.js';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import type { ActorSpec, Program } from '../../../runtime/actor/actor.js';
import type { Plain, PlainObject } from '../../../runtime/schema/data.js';
import type { Random } from '../../../runtime/ports.js';
import { SCHEDULER_FAULT_POINTS } from '../../../scheduler/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { Monitor, NodePlan, Properties, Scenario, Setup, SwarmOptions } from '../../../sim/index.js';
import { drawOptions } from '../../scheduler/index.js';
import { drawStoreLoad, drawStoreFailures } from '../../scheduler/store-failures.js';
import type { Cluster } from '../../scheduler/workloads/client-workload.js';
import { oneIn } from '../../scheduler/workloads/draws.js';
import { withOperator } from '../../scheduler/workloads/operator.js';
import { withSchedulerOptions } from '../../scheduler/workloads/tasks/routed-tasks.js';
import { simulateScriptedWork } from '../../scheduler/workloads/tasks/scripted-work.js';
import {
  schedulerEtcdScenario,
  schedulerGossipScenario,
  schedulerLeaseScenario,
  schedulerRaftScenario,
} from './basic.js';
import { GUARDED_RESOURCE } from '../../scheduler/workloads/guarded-resource.js';

export const FAULT_MS = 20_000;
const HEAL_MS = 25_000;
/** 2026-01-01T00:00:00Z. */
const EPOCH_MS = 1_767_225_600_000;

const WORLDS = Object.freeze({
  raft: { coordinator: raftCoordinator, scenario: schedulerRaftScenario },
  lease: { coordinator: leaseCoordinator, scenario: schedulerLeaseScenario },
  etcd: { coordinator: etcdCoordinator, scenario: schedulerEtcdScenario },
  gossip: { coordinator: gossipCoordinator, scenario: schedulerGossipScenario },
});

function worldOf(params: Plain | undefined) {
  return WORLDS[(params as { readonly coordinator: Coordinator['name'] }).coordinator];
}

interface Focus {
  readonly name: string;
  /** The coordinators to test. Each seed picks one at random. */
  readonly coordinators: readonly Coordinator['name'][];
  /**
   * Returns the setup for one seed, by adding a workload to `idle`: a three-member cluster with random options and no
   * tasks.
   */
  setup(random: Random, idle: Setup, cluster: Cluster): Setup;
  properties(guarantees: Guarantees): Properties;
  /** Modifies the list of a member's actors. The list includes the `operator` actor, which sends API requests. */
  member?(actors: readonly ActorSpec[], node: string, params: Plain): readonly ActorSpec[];
  /** These faults are injected in addition to the default faults and the failures of store requests. */
  readonly faults?: SwarmOptions;
  readonly simulateWork?: Scenario['simulateWork'];
}

/** Builds a scenario for one aspect of the scheduler. Each seed picks a coordinator at random. */
export function onAnyCoordinator(focus: Focus): Scenario {
  const program =
    (name: string): Program =>
    (node, params) =>
      withOperator(worldOf(params).scenario, ['client', 'member'])[name]!(node, params);
  const { member = (actors) => actors, faults = {} } = focus;
  return Object.freeze<Scenario>({
    ...schedulerRaftScenario,
    name: focus.name,
    programs: {
      ...schedulerRaftScenario.programs,
      member: (node, params) => member(program('member')(node, params), node, params),
      store: program('store'),
      client: program('client'),
      sink: (node, params) => [...schedulerRaftScenario.programs['sink']!(node, params), GUARDED_RESOURCE],
    },
    setup: (random) => drawSetup(random, focus),
    faultMs: FAULT_MS,
    healMs: HEAL_MS,
    faults: {
      reactTo: ['work-started', 'attempt-reported', 'task-accepted', 'plan-committed'],
      faultPoints: SCHEDULER_FAULT_POINTS,
      maxFaults: 12,
      ...faults,
      scripted: (setup, random) => [
        ...(faults.scripted?.(setup, random) ?? []),
        ...(oneIn(random, 3) ? [] : drawStoreFailures(random)),
        ...drawStoreLoad(random),
      ],
    },
    properties: byCoordinator(focus),
    simulateWork: focus.simulateWork ?? simulateScriptedWork,
  });
}

function drawSetup(random: Random, focus: Focus): Setup {
  const coordinator = pickOne(random, focus.coordinators);
  const options = drawOptions(random, coordinator);
  const epochMs = EPOCH_MS + random.between(0, 86_400_000);
  const idle = withParams(WORLDS[coordinator].scenario.setup(random, { tasks: [] }), { coordinator, options });
  const times = { faultMs: FAULT_MS, endMs: FAULT_MS + HEAL_MS, epochMs };
  return focus.setup(random, { ...idle, epochMs }, { members: 3, ...times, canDispatch: coordinator !== 'gossip' });
}

/** Merges parameters into every node whose parameters are not null. */
export function withParams(setup: Setup, more: PlainObject): Setup {
  const changed = (node: NodePlan): NodePlan => ({ ...node, params: { ...(node.params as PlainObject), ...more } });
  return { ...setup, nodes: setup.nodes.map((node) => (node.params === null ? node : changed(node))) };
}

/** Removes all members except the first. */
export function alone(setup: Setup): Setup {
  const nodes = setup.nodes.filter(({ id, role }) => role !== 'server' || id === 'n1');
  return withParams({ ...setup, nodes }, { members: ['n1'] });
}

/** Adds scheduler options to all members. Pass a function to give each member its own. */
export function withOptions(setup: Setup, more: PlainObject | ((id: string) => PlainObject)): Setup {
  const changed = (node: NodePlan) => withSchedulerOptions(node, typeof more === 'function' ? more(node.id) : more);
  return { ...setup, nodes: setup.nodes.map((node) => (node.role === 'server' ? changed(node) : node)) };
}

/**
 * Merges the properties of all coordinators in `focus` into one set. The coordinator differs from seed to seed, so each
 * merged property looks up the seed's coordinator, and does nothing if that coordinator does not have the property.
 */
function byCoordinator(focus: Focus): Properties {
  const propertiesOn = (name: Coordinator['name']): Properties => focus.properties(WORLDS[name].coordinator.guarantees);
  const all = new Map(focus.coordinators.map((name) => [name, propertiesOn(name)]));
  const unchecked: Monitor = { end: () => undefined };
  const merged = (kind: 'always' | 'eventually'): Properties['always'] => {
    const names = [...all.values()].flatMap((properties) => Object.keys(properties[kind] ?? {}));
    const property =
      (name: string): NonNullable<Properties['always']>[string] =>
      (setup, shared) =>
        all.get(worldOf(setup.nodes[0]?.params).coordinator.name)?.[kind]?.[name]?.(setup, shared) ?? unchecked;
    return Object.fromEntries(names.map((name) => [name, property(name)]));
  };
  return {
    always: merged('always'),
    eventually: merged('eventually'),
    sometimes: all.get(focus.coordinators[0]!)?.sometimes,
  };
}
