import { isNodeId, nodeOf, type NodeId } from '../../../runtime/actor/address.js';
import { findNotPlain } from '../../../runtime/schema/data.js';
import { randomStream } from '../../../runtime/random.js';
import { validateLogOptions } from '../../../runtime/storage/index.js';
import { drawSetup } from '../../draw-setup.js';
import { allowsSearch, hasService, slowSinksOf, withProcessPlan } from '../../faults/aiming/process-plan.js';
import type { FaultPlan, PlannedFault } from '../../faults/plan.js';
import { drawPlan } from '../../faults/swarm.js';
import { InvalidPlan, readPlan, readPlanShape } from '../../faults/validate-plan.js';
import { validateArrivalPlan, type ArrivalPlan } from '../../network/arrival-plan.js';
import type { RunSpec, Scenario } from '../../scenario.js';
import type { NodePlan, Setup } from '../../setup.js';
import type { SearchFacts } from '../../usage/coverage.js';
import { databaseOf } from '../../process-nodes.js';
import { timingOf, type Timing } from '../../timing.js';
import { validateWorkload } from './validate-workload.js';
import { InvalidRun } from './invalid-run.js';

/** All inputs of a run, generated or given, after validation. */
export interface PreparedRun {
  readonly scenario: Scenario;
  readonly seed: number;
  /** The seed of the run's random choices. A plan's `seedOffset` makes it differ from `seed`. */
  readonly randomSeed: number;
  readonly setup: Setup;
  readonly plan: FaultPlan;
  /** Set if the seed takes part in the search for races. */
  readonly searchFacts?: SearchFacts | undefined;
  readonly arrivalPlan: ArrivalPlan | undefined;
  readonly recordings?: RunSpec['recordings'];
  readonly timing: Timing;
  /** Whether the records from `Context.narrate` are collected and checked for this seed. */
  readonly isFollowed: boolean;
  /** The run stops before the end of its scenario, so the end-of-run checks are skipped. */
  readonly isCut: boolean;
  /** The indexes of the nodes that always recover at the end of the fault phase. */
  readonly core: readonly number[];
  /**
   * The nodes targeted by faults with `outlastsHealing`. Such a node stays broken when fault injection ends, but only
   * if one of those faults actually took effect. A fault can be skipped, for example because of `maxDown`.
   */
  readonly unlessHit: readonly UnlessHit[];
}

export interface UnlessHit {
  readonly node: number;
  /** Names of the planned faults. */
  readonly faults: readonly string[];
}

/** Returns the seed plus the plan's `seedOffset`. */
export function randomSeedOf({ seed, plan }: RunSpec): number {
  return seed + (plan?.processes?.seedOffset ?? 0);
}

/**
 * Validates a spec and generates its omitted parts. Throws `InvalidRun`, `InvalidPlan` or `RangeError` for invalid
 * input.
 */
export function prepareRun(given: Scenario, spec: RunSpec): PreparedRun {
  const scenario = spec.phases === undefined ? given : { ...given, ...spec.phases };
  const { seed } = spec;
  if (!Number.isSafeInteger(seed) || seed < 0) throw new InvalidRun(`seed ${seed}: expected a non-negative integer`);
  const whole = timingOf(scenario);
  const timing = spec.cutAtMs === undefined ? whole : cutTiming(whole, spec.cutAtMs);
  const randomSeed = randomSeedOf(spec);
  const setup = spec.setup ?? drawSetup(scenario, randomSeed, spec.params);
  // Only generated workloads are validated. A workload that was saved, minimised or taken from another seed can refer
  // to actors that no longer exist.
  const fault = validateSetup(setup, scenario) ?? (isDrawn(spec) ? validateWorkload(setup, scenario) : undefined);
  if (fault !== undefined) throw new InvalidRun(`scenario ${scenario.name}: ${fault}`);
  const plan = spec.plan === undefined ? generatePlan(scenario, setup, spec) : givenPlan(scenario, setup, spec);
  const arrivalPlan = spec.arrivals;
  const oddArrivals =
    arrivalPlan === undefined ? undefined : validateArrivalPlan(arrivalPlan, setup, timing.lookAheadUs);
  if (oddArrivals !== undefined) throw new InvalidPlan(oddArrivals);
  const healed = healedNodes(scenario, setup, plan, randomSeed);
  const { followEvery } = scenario;
  const isFollowed = followEvery !== undefined && seed % followEvery === 0;
  const isCut = timing.endUs < whole.endUs;
  return {
    scenario,
    seed,
    randomSeed,
    setup,
    plan,
    arrivalPlan,
    timing,
    isFollowed,
    isCut,
    recordings: spec.recordings,
    ...healed,
  };
}

function givenPlan(scenario: Scenario, setup: Setup, spec: RunSpec): FaultPlan {
  const plan = withProcessPlan(readPlanShape(spec.plan), scenario, setup);
  return readPlan(plan, setup, { programs: Object.keys(scenario.programs) });
}

/** The search for races is for plain seeds of scenarios that have a database, a slow sink, or a client and a server. */
function generatePlan(scenario: Scenario, setup: Setup, spec: RunSpec): FaultPlan {
  const plan = drawPlan(scenario, setup, spec.seed);
  if (!plan.processes || !allowsSearch(scenario) || (spec.setup ?? spec.arrivals ?? spec.phases)) return plan;
  const hasDatabase = setup.nodes.some((node) => databaseOf(scenario, node));
  if (!hasDatabase && !hasService(scenario, setup) && slowSinksOf(scenario, setup).length === 0) return plan;
  return { ...plan, processes: { ...plan.processes, searches: true } };
}

/** Whether the run uses the scenario's own setup and no fault changes a node's program. */
function isDrawn({ setup, plan }: RunSpec): boolean {
  return setup === undefined && plan?.faults.some(({ params }) => Object.hasOwn(params ?? {}, 'program')) !== true;
}

function cutTiming(whole: Timing, cutAtMs: number): Timing {
  if (!Number.isFinite(cutAtMs) || cutAtMs <= 0) {
    throw new InvalidRun(`cutAtMs ${cutAtMs}: expected a positive number of milliseconds; omit it to run to the end`);
  }
  return { ...whole, endUs: Math.min(whole.endUs, Math.round(cutAtMs * 1000)) };
}

function healedNodes(
  scenario: Scenario,
  setup: Setup,
  plan: FaultPlan,
  seed: number,
): Pick<PreparedRun, 'core' | 'unlessHit'> {
  const chosen = scenario.core?.(setup, randomStream(`${seed}/core`), plan);
  const isChosen = (id: NodeId): boolean => chosen === undefined || chosen.includes(id);
  const core: number[] = [];
  const unlessHit: UnlessHit[] = [];
  setup.nodes.forEach(({ id }, node) => {
    if (!isChosen(id)) return;
    const faults = lastingFaults(plan, id);
    if (faults.length === 0) core.push(node);
    else unlessHit.push({ node, faults });
  });
  return { core, unlessHit };
}

/** The names of the permanent faults that target a node. */
function lastingFaults({ faults }: FaultPlan, node: NodeId): readonly string[] {
  const hits = ({ target }: PlannedFault): boolean =>
    target.kind === 'all' || (target.kind === 'node' && target.node === node);
  return faults.filter((fault) => fault.outlastsHealing === true && hits(fault)).map(({ name }) => name);
}

const ROLES: readonly NodePlan['role'][] = ['server', 'client', 'store', 'sink'];

function validateSetup(setup: Setup, scenario: Scenario): string | undefined {
  if (setup.nodes.length === 0) return 'setup returned no nodes; return at least one';
  const ids = new Set<string>();
  for (const { id, program, params, role, hostName } of setup.nodes) {
    if (!isNodeId(id))
      return `node ${JSON.stringify(id)}: a node id must have at most 64 characters, all letters, digits or . _ -`;
    if (ids.has(id)) return `node ${id} appears twice; ids must be unique`;
    ids.add(id);
    if (hostName !== undefined && (!isNodeId(hostName) || setup.nodes.some((other) => other.id === hostName)))
      return `node ${id}: hostName ${JSON.stringify(hostName)} must look like a node id, and differ from the id of every node`;
    if (!Object.hasOwn(scenario.programs, program)) {
      return `node ${id}: unknown program ${JSON.stringify(program)}; the scenario has ${Object.keys(scenario.programs).join(', ')}`;
    }
    if (!ROLES.includes(role))
      return `node ${id}: unknown role ${JSON.stringify(role)}; expected one of ${ROLES.join(', ')}`;
    const notPlain = findNotPlain(params, `node ${id}: params`);
    if (notPlain !== undefined) return notPlain;
  }
  for (const [index, { atMs, to, message }] of setup.workload.entries()) {
    const place = `workload[${index}]`;
    if (!Number.isFinite(atMs) || atMs < 0)
      return `${place}.atMs: expected a non-negative number of milliseconds, got ${atMs}`;
    if (!ids.has(nodeOf(to))) return `${place}.to: ${to} is on an unknown node; the cluster has ${[...ids].join(', ')}`;
    const notPlain = findNotPlain(message, `${place}.message`);
    if (notPlain !== undefined) return notPlain;
  }
  const storageError = validateLogOptions(setup.storage ?? {});
  return storageError === undefined ? undefined : `setup.storage.${storageError}`;
}
