import type { Random } from '../../../runtime/ports.js';
import { t } from '../../../runtime/schema/schema.js';
import { pickOne } from '../draws.js';
import type { DrawContext, DrawnFault, FaultEntry, FaultParams } from '../fault-entry.js';
import { forNodes, milliseconds, onNode, usOf, releaseNodes } from './template.js';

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

/** `TrafficControl` carries these out, because they follow the traffic of all nodes. */
const forMessages = {
  ...forNodes,
  inSwarm: false,
  begin: () => undefined,
  end: () => undefined,
  draw: (random: Random, context: DrawContext) => onDatabase(random, context, {}),
};

export const holdMessage: FaultEntry = {
  ...forMessages,
  name: 'hold-message',
  describes:
    'one statement, reply or request waits on its connection, while other connections go on. It is the message that triggered the fault, or else the next one to the node. With `processes.holdsFiles`, it can also hold a step of a file operation',
  parameters: {
    until: t.optional({
      ...t.object({ on: t.string, subject: t.string, occurrence: t.int, node: t.string }),
      describes: 'an activity that ends the wait, as `{ on, subject, occurrence, node }`',
    }),
    lingerMs: t.optional({ ...milliseconds, describes: 'milliseconds from `until` to the end of the wait' }),
    requests: t.optional({ ...t.int, describes: 'ends the wait when this many requests have ended or blocked' }),
    quietMs: t.optional({
      ...milliseconds,
      describes: 'ends the wait when the other requests wait for a lock, or are silent for this many milliseconds',
    }),
    aloneMs: t.optional({ ...milliseconds, describes: 'milliseconds before the next request gets its turn' }),
  },
};

export const resetConnection: FaultEntry = {
  ...forMessages,
  name: 'reset-connection',
  describes:
    'one statement, reply or request is lost, and only its connection is reset. The message is chosen as for `hold-message`. Random plans aim this fault only at databases, so use `reset` for other connections',
  parameters: {},
};

export const lateReply: FaultEntry = {
  ...forMessages,
  name: 'late-reply',
  describes:
    'an outside service has handled a request, but its reply waits until the caller closes the connection or the fault ends. The reply is chosen as for `hold-message`',
  parameters: {},
};

export function isForMessage(kind: string): boolean {
  return kind === holdMessage.name || kind === resetConnection.name || kind === lateReply.name;
}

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
      control.injectIntoDatabase(node, { kind: 'failover', lagUs: usOf(params, 'lagMs') });
    }
  },
  end: releaseNodes,
  draw: (random, context) => onDatabase(random, context, { lagMs: pickOne(random, [10, 100, 1_000]) }),
};

function onDatabase(random: Random, context: DrawContext, params: FaultParams): DrawnFault | undefined {
  const nodes = context.nodes.filter(({ id }) => context.databases?.includes(id) ?? true);
  return onNode(random, { ...context, nodes }, params);
}

export const databaseFaults: readonly FaultEntry[] = [slowStatement, failover, holdMessage, resetConnection, lateReply];
