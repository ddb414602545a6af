import type { NodeId } from '../../../runtime/actor/address.js';
import { copyPlain } from '../../../runtime/schema/data.js';
import type { Scenario } from '../../scenario.js';
import type { Setup } from '../../setup.js';
import { needsMachine } from './machine.js';

/** The nodes of a cluster whose program is a Node.js process. */
export function processNodes({ programs }: Scenario, { nodes }: Setup): ReadonlySet<NodeId> {
  const withProcess = nodes.filter(({ id, program, params }) =>
    programs[program]?.(id, copyPlain(params)).some(({ definition }) => needsMachine(definition)),
  );
  return new Set(withProcess.map(({ id }) => id));
}
