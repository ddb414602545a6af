import { addressOf, localEdgeOf, nodeOf, type AnyAddress, type NodeId } from '../runtime/actor/address.js';
import type { AnyActorDefinition } from '../runtime/actor/actor.js';
import { copyPlain } from '../runtime/schema/data.js';
import type { Scenario } from './scenario.js';
import type { NodePlan, Setup } from './setup.js';

/** The name of the actor that runs a node's process. A node has at most one process. */
export const PROCESS_ACTOR = 'process';

/** Traces and explanations show the local clients of a node's process as that process. */
export function shownAddress(node: NodeId, address: AnyAddress): AnyAddress {
  return nodeOf(address) === localEdgeOf(node) ? addressOf(node, PROCESS_ACTOR) : address;
}

export type DatabaseKind = 'postgres' | 'mysql' | 'redis';

/** The built-in actor that stands for a Node.js process or a database server. */
export interface ProcessDefinition extends AnyActorDefinition {
  readonly database?: DatabaseKind;
}

export function isProcessDefinition(definition: AnyActorDefinition): definition is ProcessDefinition {
  return 'bindTo' in definition;
}

/** The nodes of a cluster whose program is a Node.js process. */
export function processNodes({ programs }: Scenario, { nodes }: Setup): ReadonlySet<NodeId> {
  const withProcess = nodes.filter(({ id, program, params }) =>
    programs[program]?.(id, copyPlain(params)).some(({ definition }) => isProcessDefinition(definition)),
  );
  return new Set(withProcess.map(({ id }) => id));
}

export function databaseOf(
  scenario: Pick<Scenario, 'programs'>,
  node: Omit<NodePlan, 'role'>,
): DatabaseKind | undefined {
  return processDefinitionsOf(scenario, node).find(({ database }) => database !== undefined)?.database;
}

export function processDefinitionsOf(
  { programs }: Pick<Scenario, 'programs'>,
  { id, program, params }: Omit<NodePlan, 'role'>,
): readonly ProcessDefinition[] {
  try {
    return programs[program]!(id, copyPlain(params))
      .map(({ definition }) => definition)
      .filter(isProcessDefinition);
  } catch {
    // The run reports the error when it starts the node.
    return [];
  }
}
