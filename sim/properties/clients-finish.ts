import type { NodeId } from '../../runtime/actor/address.js';
import type { Observation } from '../../runtime/actor/observation.js';
import type { Setup } from '../setup.js';
import type { Monitor } from './property.js';

/**
 * The process of every node with the role `client` has exited with code 0 by the end of the run. Without this property,
 * a client that waits forever passes. So does one that exits because its `main()` waits for something that can never
 * happen. The message names the `await` at which the client waits.
 *
 * A scenario that omits `properties` has this property. Otherwise, add it as
 * `properties: { eventually: { clientsFinish } }`.
 */
export function clientsFinish({ nodes }: Setup): Monitor {
  const exits = new Map<NodeId, Observation>();
  let checked = 0;
  return {
    watches: ['node-started', 'process-exited'],
    observe({ node, observation }) {
      if (observation.type === 'process-exited') exits.set(node, observation);
      else exits.delete(node);
      return undefined;
    },
    end(end) {
      const clients = nodes.filter(({ id, role }) => role === 'client' && end.state(id, 'process') !== undefined);
      checked = clients.length;
      const late = clients.find(({ id }) => exits.get(id)?.['code'] !== 0 || exits.get(id)?.['isStuck'] === true);
      if (late === undefined) return undefined;
      const signal = exits.get(late.id)?.['signal'];
      if (typeof signal === 'string') return `${late.id} was killed by ${signal}`;
      // A database names the sessions that hold the locks for which others wait.
      const stores = nodes.filter(({ role }) => role === 'store');
      const locks = stores.flatMap(
        ({ id }) =>
          end
            .waits?.(id)
            .slice(0, 3)
            .map((wait) => `; ${id}: ${wait}`) ?? [],
      );
      return `${late.id} did not finish: ${end.waits?.(late.id).join(', ') ?? 'it is still running'}${locks.join('')}`;
    },
    checkedCount: () => checked,
  };
}
