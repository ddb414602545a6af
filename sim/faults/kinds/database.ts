import type { Random } from '../../../runtime/ports.js';
import { t } from '../../../runtime/schema/schema.js';
import { pickOne } from '../draws.js';
import type { DrawContext, DrawnFault, FaultEntry, FaultParams } from '../fault-entry.js';
import { forNodes, milliseconds, numberOf, onNode } from './template.js';

export const slowStatement: FaultEntry = {
  ...forNodes,
  name: 'slow-statement',
  describes:
    'a database holds back one statement of one session until the fault ends, while other sessions go on. A scenario with a database has this fault whenever it has `hold`',
  parameters: {
    statement: t.optional({ ...t.string, describes: 'a name such as `UPDATE accounts` (default: the next statement)' }),
    client: t.optional({ ...t.string, describes: 'the node that sends it (default: any)' }),
    untilRepeated: t.optional({ ...t.bool, describes: 'true to release it when another session sends the same' }),
  },
  inSwarm: false,
  begin(control, { nodes }, params, name) {
    for (const node of nodes) control.injectIntoDatabase(node, { kind: 'delay', name, delay: params });
  },
  end(control, { nodes }, _params, name) {
    for (const node of nodes) control.injectIntoDatabase(node, { kind: 'end-delay', name });
  },
  draw: (random, context) => onDatabase(random, context, {}),
};

const failover: FaultEntry = {
  ...forNodes,
  name: 'failover',
  describes:
    'a database crashes, and a replica takes over its address when the fault ends. The replica lacks the commits of the last `lagMs`',
  parameters: { lagMs: milliseconds },
  costPerNode: 1,
  inSwarm: false,
  begin(control, { nodes }, params, name) {
    for (const node of nodes) {
      control.crash(node, name, 'power');
      control.injectIntoDatabase(node, { kind: 'failover', lagUs: numberOf(params, 'lagMs') * 1000 });
    }
  },
  end(control, { nodes }, _params, name) {
    for (const node of nodes) control.release(node, name);
  },
  draw: (random, context) => onDatabase(random, context, { lagMs: pickOne(random, [10, 100, 1_000]) }),
};

function onDatabase(random: Random, context: DrawContext, params: FaultParams): DrawnFault | undefined {
  const nodes = context.nodes.filter(({ id }) => context.databases?.includes(id) ?? true);
  return onNode(random, { ...context, nodes }, params);
}

export const databaseFaults: readonly FaultEntry[] = [slowStatement, failover];
