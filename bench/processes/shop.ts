import { nodeProcess, scenario, type Scenario } from '../../sim/user-index.js';

/** The client spreads its requests over this time. */
const DURATION_MS = 20_000;

/** How the client sends its requests: with `node:http`, or with `fetch`. */
export const CLIENT_KINDS = ['http', 'fetch'] as const;
export type ClientKind = (typeof CLIENT_KINDS)[number];

/**
 * Three Express servers and a client, under the default faults. A run ends at the last response, so it has no idle time.
 * It fails if fewer than 90 % of the requests succeed, because failed requests would make it cheaper.
 */
export function shopScenario(requests: number, client: ClientKind): Scenario {
  const servers = ['n1', 'n2', 'n3'];
  return scenario({
    name: `shop-${requests}`,
    programs: {
      server: () => [nodeProcess(new URL('./server.js', import.meta.url))],
      client: () => [
        nodeProcess(new URL('./client.js', import.meta.url), {
          env: { REQUESTS: requests, CLIENT: client, DURATION_MS },
        }),
      ],
    },
    setup: () => ({ nodes: [...servers.map((id) => ({ id, program: 'server' })), { id: 'client', role: 'client' }] }),
    endsWhen: 'finished',
    healMs: 2 * DURATION_MS,
    properties: {
      always: {
        requestsSucceed: () => ({
          watches: ['finished'],
          observe: ({ observation: { succeeded } }) =>
            Number(succeeded) >= 0.9 * requests ? undefined : `only ${Number(succeeded)} requests succeeded`,
          end: () => 'the client did not finish',
        }),
      },
      sometimes: { finished: () => ({ watches: ['finished'], observe: () => true }) },
    },
  });
}
