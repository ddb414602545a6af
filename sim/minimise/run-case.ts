import { nodeOf, type NodeId } from '../../runtime/actor/address.js';
import { paletteOf } from '../faults/palette.js';
import type { FaultPlan, FaultTarget, PlannedFault } from '../faults/plan.js';
import type { ArrivalPlan, NamedLink } from '../network/arrival-plan.js';
import { isSameFailure, type KnownFailure } from '../properties/broken-property.js';
import type { Violation } from '../properties/property.js';
import type { RunSpec, Scenario } from '../scenario.js';
import type { Setup } from '../setup.js';

/** A run with an explicit setup and plan, which can therefore be shrunk. */
export interface RunCase extends RunSpec {
  readonly setup: Setup;
  readonly plan: FaultPlan;
}

/**
 * The failure that the minimiser must preserve. A different property, or the same property failing in a different way,
 * does not match.
 */
export type TargetViolation = KnownFailure;

export function findTarget(violations: readonly Violation[], target: TargetViolation): Violation | undefined {
  return violations.find((violation) => isSameFailure(violation, target));
}

export function withFaults(runCase: RunCase, faults: readonly PlannedFault[]): RunCase {
  return { ...runCase, plan: { ...runCase.plan, faults } };
}

export function withWorkload(runCase: RunCase, workload: Setup['workload']): RunCase {
  return { ...runCase, setup: { ...runCase.setup, workload } };
}

/**
 * Adapts a run to a smaller cluster. Drops the faults and requests of the removed nodes, and lowers the fault budget to
 * match.
 */
export function withSetup(scenario: Scenario, { setup: _whole, plan, ...rest }: RunCase, setup: Setup): RunCase {
  const nodes = new Set(setup.nodes.map(({ id }) => id));
  const workload = setup.workload.filter(({ to }) => nodes.has(nodeOf(to)));
  const faults = plan.faults.flatMap((fault) => restrictFault(fault, nodes));
  const budget = paletteOf(scenario, setup)?.maxDown ?? Infinity;
  const maxDown = plan.maxDown === undefined ? {} : { maxDown: Math.min(plan.maxDown, budget) };
  const smaller = { ...rest, setup: { ...setup, workload }, plan: { ...plan, faults, ...maxDown } };
  return rest.arrivals === undefined ? smaller : { ...smaller, arrivals: restrictArrivals(rest.arrivals, nodes) };
}

function restrictArrivals(arrivals: ArrivalPlan, nodes: ReadonlySet<NodeId>): ArrivalPlan {
  const isLeft = ({ from, to }: NamedLink): boolean => nodes.has(from) && nodes.has(to);
  if (arrivals.kind === 'listed') return { ...arrivals, messages: arrivals.messages.filter(isLeft) };
  return { ...arrivals, slowest: arrivals.slowest.filter(isLeft), changes: arrivals.changes.filter(isLeft) };
}

function restrictFault(fault: PlannedFault, nodes: ReadonlySet<NodeId>): readonly PlannedFault[] {
  const { at } = fault;
  const named = 'on' in at ? [at.node] : 'onMessage' in at ? [at.from, at.to] : [];
  if (named.some((node) => node !== undefined && !nodes.has(node))) return [];
  const target = restrictTarget(fault.target, nodes);
  return target === undefined ? [] : [{ ...fault, target }];
}

function restrictTarget(target: FaultTarget, nodes: ReadonlySet<NodeId>): FaultTarget | undefined {
  if (target.kind === 'node') return nodes.has(target.node) ? target : undefined;
  if (target.kind !== 'links') return target;
  const from = target.from.filter((id) => nodes.has(id));
  const to = target.to.filter((id) => nodes.has(id));
  return from.length === 0 || to.length === 0 ? undefined : { kind: 'links', from, to };
}
