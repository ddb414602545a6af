import { pickOne } from '../draws.js';
import type { FaultEntry } from '../fault-entry.js';
import { drawMost, linkFault, onDrawnLinks, shareFault } from './network-template.js';
import { milliseconds, numberOf, usOf } from './template.js';

/** Longer than any reconnection takes, so the connection works again by the time the fault ends. */
const RESET_MS = 1_000;

const corrupt: FaultEntry = {
  ...shareFault(
    'corrupt',
    'a fraction of the messages has a bit flipped in transit. The frame checksum detects this, and the connection is closed. Messages already in flight behind the corrupt one are lost, and new ones wait for a new connection',
    {},
    (params) => ({ kind: 'corrupt', ppm: numberOf(params, 'ppm') }),
  ),
  draw: (random, context) =>
    onDrawnLinks(random, context, { ppm: pickOne(random, [500, 5_000, 50_000]), ...drawMost(random) }),
};

const reconnecting = linkFault(
  'reset',
  'connections are reset: messages in flight are lost in both directions, and new ones wait for the reconnect',
  {},
  () => ({ kind: 'reconnect' }),
);

const reset: FaultEntry = {
  ...reconnecting,
  bothWays: true,
  begin(control, target, params, planned) {
    for (const links of target.links) control.loseInFlight(planned, links, true);
    reconnecting.begin(control, target, params, planned);
  },
  draw(random, context) {
    const drawn = onDrawnLinks(random, context, {});
    return drawn === undefined ? undefined : { ...drawn, forMs: Math.min(RESET_MS, context.faultMs) };
  },
};

const vanishing = linkFault(
  'half-open',
  'one side keeps using a dead connection. Its messages are lost until it restarts, or until it reconnects after `timeoutMs` of silence. The other direction still works',
  { timeoutMs: milliseconds },
  (params) => ({ kind: 'half-open', timeoutUs: usOf(params, 'timeoutMs') }),
);

const halfOpen: FaultEntry = {
  ...vanishing,
  shape: ({ from, to }) => [{ from, to }],
  begin(control, target, params, planned) {
    for (const links of target.links) control.loseInFlight(planned, links);
    vanishing.begin(control, target, params, planned);
  },
  // 5,000 ms is the transport's default: five missed keep-alives, one second apart.
  draw: (random, context) => onDrawnLinks(random, context, { timeoutMs: pickOne(random, [200, 1_000, 5_000]) }),
};

export const connectionFaults: readonly FaultEntry[] = [corrupt, reset, halfOpen];
