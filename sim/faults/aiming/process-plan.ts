import { randomStream } from '../../../runtime/random.js';
import { copyPlain } from '../../../runtime/schema/data.js';
import { IS_DEFAULT } from '../../define-scenario.js';
import type { Scenario } from '../../scenario.js';
import type { NodePlan, Setup } from '../../setup.js';
import { isProcessDefinition } from '../../process-nodes.js';
import type { FaultPlan, SlowKind } from '../plan.js';

/** These take long on an idle machine too, so they vary even in a scenario without random faults. */
const ALWAYS_SLOW: readonly SlowKind[] = Object.freeze(['thread-pool', 'imports']);
export const SLOW_KINDS: readonly SlowKind[] = Object.freeze([...ALWAYS_SLOW, 'files', 'sockets', 'callbacks']);

/** Whether each of a node's actors is a process. */
function processFlags({ programs }: Scenario, { id, program, params }: NodePlan): readonly boolean[] {
  try {
    return programs[program]!(id, copyPlain(params)).map(({ definition }) => isProcessDefinition(definition));
  } catch {
    // The run reports the error when it starts the node.
    return [false];
  }
}

export function runsProcess(scenario: Scenario, node: NodePlan): boolean {
  return processFlags(scenario, node).includes(true);
}

export function hasOnlyProcesses(scenario: Scenario, { nodes }: Setup): boolean {
  return nodes.every((node) => {
    const flags = processFlags(scenario, node);
    return flags.length > 0 && flags.every(Boolean);
  });
}

/** Whether all nodes are processes, and they include a client and a server. Requests may then race in the server's memory. */
export function hasService(scenario: Scenario, setup: Setup): boolean {
  const has = (wanted: NodePlan['role']): boolean => setup.nodes.some(({ role }) => role === wanted);
  return has('client') && has('server') && hasOnlyProcesses(scenario, setup);
}

/** The part of a generated plan that concerns processes. It is empty if the cluster has none. */
export function processPlanOf(scenario: Scenario, setup: Setup): Pick<FaultPlan, 'processes'> {
  if (!setup.nodes.some((node) => runsProcess(scenario, node))) return {};
  const { faults } = scenario;
  const isQuiet =
    faults === 'none' || faults.maxFaults === 0 || (faults.faults?.length === 0 && !faults.alsoFaults?.length);
  return { processes: isQuiet ? { slow: ALWAYS_SLOW } : { slow: SLOW_KINDS, aimsFaults: true } };
}

/** The rest of a run relies on `plan.processes` being set if the cluster has a process. A given plan may omit it. */
export function withProcessPlan(plan: FaultPlan, scenario: Scenario, { nodes }: Setup): FaultPlan {
  if (plan.processes !== undefined || !nodes.some((node) => runsProcess(scenario, node))) return plan;
  return { ...plan, processes: {} };
}

/** Whether the user has left the choice of faults to the simulator, so that the search for races may make it. */
export function allowsSearch({ faults }: Scenario): boolean {
  if (faults === 'none' || faults.maxFaults === 0) return false;
  return faults.faults === undefined ? faults.scripted === undefined : IS_DEFAULT in faults.faults;
}

/** The sinks whose replies the search delays beyond a timeout. A scenario without resets expects every call to succeed. */
export function slowSinksOf(scenario: Scenario, { nodes }: Setup): readonly NodePlan[] {
  const { faults } = scenario;
  if (faults === 'none') return [];
  const hasResets = faults.faults === undefined || [...faults.faults, ...(faults.alsoFaults ?? [])].includes('reset');
  return nodes.filter((node) => hasResets && node.role === 'sink' && runsProcess(scenario, node));
}

/** Faults at random times rarely meet a process at work, so two seeds in three leave their budget to aimed faults. */
export function prefersAimedFaults(scenario: Scenario, setup: Setup, seed: number): boolean {
  return hasOnlyProcesses(scenario, setup) && randomStream(`${seed}/swarm/timed`).between(0, 2) > 0;
}
