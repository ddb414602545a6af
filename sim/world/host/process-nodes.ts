import type { NodeId } from '../../../runtime/actor/address.js';
import { copyPlain } from '../../../runtime/schema/data.js';
import type { Scenario } from '../../scenario.js';
import type { NodePlan, Setup } from '../../setup.js';
import { needsMachine, type DatabaseKind, type MachineActorDefinition } from './machine.js';

/** The nodes of a cluster whose program is a Node.js process. */
export function processNodes({ programs }: Scenario, { nodes }: Setup): ReadonlySet<NodeId> {
  const withProcess = nodes.filter(({ id, program, params }) =>
    programs[program]?.(id, copyPlain(params)).some(({ definition }) => needsMachine(definition)),
  );
  return new Set(withProcess.map(({ id }) => id));
}

/** The kind of database that a node runs, if any. */
export function databaseOf(
  scenario: Pick<Scenario, 'programs'>,
  node: Omit<NodePlan, 'role'>,
): DatabaseKind | undefined {
  return databaseDefinitionOf(scenario, node)?.database;
}

export function databaseDefinitionOf(
  { programs }: Pick<Scenario, 'programs'>,
  { id, program, params }: Omit<NodePlan, 'role'>,
): MachineActorDefinition | undefined {
  try {
    return programs[program]!(id, copyPlain(params))
      .map(({ definition }) => definition)
      .filter(needsMachine)
      .find(({ database }) => database !== undefined);
  } catch {
    // The run reports the error when it starts the node.
    return undefined;
  }
}
