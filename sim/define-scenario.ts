import type { Plain } from '../runtime/schema/data.js';
import type { Random } from '../runtime/ports.js';
import { drawWorkload, isArbitrary, plainItem, type Arbitrary } from './arbitrary-workload.js';
import { DRAWN_WORKLOAD } from './draw-setup.js';
import { clientsFinish } from './properties/clients-finish.js';
import type { Properties } from './properties/property.js';
import type { Scenario, SwarmOptions } from './scenario.js';
import type { NodePlan, Setup, WorkItem } from './setup.js';
import { databaseOf } from './process-nodes.js';

/** A `NodePlan` in which only the id is required. */
export interface NodeDefinition extends Pick<NodePlan, 'id' | 'hostName'> {
  /** A key of the scenario's `programs`. Default: the node's id. */
  readonly program?: string;
  /** The program's parameters. Default null. */
  readonly params?: Plain;
  /** Determines which faults can hit the node. See `NodePlan`. Default `store` for a database, and otherwise `server`. */
  readonly role?: NodePlan['role'];
}

/** A `Setup` in which only the nodes' ids are required. */
export interface SetupDefinition extends Omit<Setup, 'nodes' | 'workload'> {
  readonly nodes: readonly NodeDefinition[];
  /**
   * Messages from outside the cluster, or a fast-check arbitrary of such lists. Each seed then generates one list, and
   * minimising a failure also shrinks its values. Default: none.
   */
  readonly workload?: readonly WorkItem[] | Arbitrary<readonly WorkItem[]>;
}

/** A `Scenario` in which only `name`, `programs` and `setup` are required. */
export interface ScenarioDefinition extends Omit<Scenario, 'setup' | 'faults' | 'faultMs' | 'healMs' | 'properties'> {
  /** Generates the cluster and its workload. `params` are the scenario's parameters (default `{}`). */
  setup(random: Random, params: Plain): SetupDefinition;
  /**
   * 'none', or options for generating a fault plan from each seed. `{}` selects the standard set, which includes crashes.
   * Default: only the faults that slow down links, nodes and disks.
   */
  readonly faults?: 'none' | SwarmOptions;
  /** How long faults are injected, in milliseconds. Default 3,000, and faults also follow any later work of processes. */
  readonly faultMs?: number;
  /**
   * How long the run continues after the faults have ended, in milliseconds. Default 30,000, and the run also waits for the
   * timers of processes.
   */
  readonly healMs?: number;
  /** The properties to check. Default: `clientsFinish`, which requires each client's process to exit with code 0. */
  readonly properties?: Properties;
}

export const DELAY_FAULTS: readonly string[] = Object.freeze([
  'pause',
  'slow-node',
  'slow-disk',
  'slow-link',
  'latency-exponential',
  'latency-bimodal',
  'hold',
]);

/** Marks a list of faults, fault options or properties as Orrery's default, and not the user's choice. */
export const IS_DEFAULT = Symbol.for('orrery.defaultFaults');
/** The key under which a `scripted` function of Orrery lists the kinds of faults that the user asked it for. */
export const NAMED_KINDS = Symbol.for('orrery.namedKinds');
/** Marks Orrery's own scenarios. A spread copies it. */
export const IS_BUILT_IN = Symbol.for('orrery.builtInScenario');

/** Defines one of Orrery's own scenarios. Its variants share checks and faults, and not every variant reaches each one. */
export function builtInScenario(definition: ScenarioDefinition): Scenario {
  return Object.assign(scenario(definition), { [IS_BUILT_IN]: true });
}

export function defaultFaults(kinds: readonly string[]): readonly string[] {
  return Object.freeze(Object.defineProperty([...kinds], IS_DEFAULT, { value: true }));
}

/** These faults expose races without raising false alarms, because no request fails and no state is lost. */
const DELAYS: SwarmOptions = Object.freeze({
  faults: defaultFaults(DELAY_FAULTS),
  maxDown: 1,
});

const DEFAULT_PROPERTIES: Properties = Object.freeze(
  Object.defineProperty({ eventually: Object.freeze({ clientsFinish }) }, IS_DEFAULT, { value: true }),
);

export const DEFAULT_DURATIONS = Object.freeze({ faultMs: 3_000, healMs: 30_000 });
type Duration = keyof typeof DEFAULT_DURATIONS;
/** The key of a list of the durations that the definition omitted. A spread copies it along with their defaults. */
const OMITTED = Symbol.for('orrery.omittedDurations');

/** Whether the scenario's author left this duration to the simulator. */
export function omitsDuration(definition: Pick<ScenarioDefinition, Duration>, name: Duration): boolean {
  const omitted = Reflect.get(definition, OMITTED) as readonly Duration[] | undefined;
  return (
    definition[name] === undefined || (omitted?.includes(name) === true && definition[name] === DEFAULT_DURATIONS[name])
  );
}

/** Defines a scenario, with its types inferred. */
export function scenario<const S extends Scenario>(definition: S): S;
/** Defines a scenario, and fills in the defaults of the fields that are omitted. */
export function scenario(definition: ScenarioDefinition): Scenario;
export function scenario(definition: ScenarioDefinition): Scenario {
  // An invalid definition is reported when it is loaded, where the error can name its file.
  if (typeof definition?.setup !== 'function') return definition as Scenario;
  const {
    faults = DELAYS,
    faultMs = DEFAULT_DURATIONS.faultMs,
    healMs = DEFAULT_DURATIONS.healMs,
    properties = DEFAULT_PROPERTIES,
  } = definition;
  const setup: Scenario['setup'] = (random, params) =>
    completeSetup(definition, definition.setup(random, params), random);
  // The definition can be an instance of a class, whose methods a spread would lose.
  const copy = Object.create(Object.getPrototypeOf(definition) as object | null) as object;
  const omitted = (['faultMs', 'healMs'] as const).filter((name) => omitsDuration(definition, name));
  const fields = {
    ...definition,
    setup,
    faults,
    faultMs,
    healMs,
    properties,
    ...(omitted.length > 0 && { [OMITTED]: omitted }),
  };
  return Object.defineProperties(copy, Object.getOwnPropertyDescriptors(fields)) as Scenario;
}

function completeSetup(definition: ScenarioDefinition, setup: SetupDefinition, random: Random): Setup {
  if (!Array.isArray(setup?.nodes)) {
    throw new TypeError("setup must return an object with a list of nodes, such as { nodes: [{ id: 'n1' }] }");
  }
  const nodes = setup.nodes.map((node: NodeDefinition) => {
    const { program = node.id, params = null } = node;
    const { role = databaseOf(definition, { id: node.id, program, params }) ? 'store' : 'server' } = node;
    return { ...node, program, params, role };
  });
  const workload = setup.workload ?? [];
  if (!isArbitrary(workload)) return { ...setup, nodes, workload };
  const drawn = drawWorkload(workload, random);
  return Object.assign({ ...setup, nodes, workload: drawn.items.map(plainItem) }, { [DRAWN_WORKLOAD]: drawn });
}
