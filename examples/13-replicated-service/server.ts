import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import { hostname } from 'node:os';
import { startNode, type RequestError } from 'orrery/node';
import { raftClient, raftMember, stateMachine } from 'orrery/raft';

const seats = stateMachine({
  init: () => ({ owners: new Map<string, string>() }),
  commands: {
    book(state, { seat, user }: { seat: string; user: string }) {
      if (state.owners.has(seat)) return false;
      state.owners.set(seat, user);
      return true;
    },
  },
  queries: { owner: (state, seat: string) => state.owners.get(seat) },
});

// PEERS lists every node, as in `n1=10.0.0.1:7100,n2=10.0.0.2:7100`. FOUNDERS never changes.
const { NODE_ID = hostname(), PEERS = '', FOUNDERS = 'n1,n2,n3', CERTIFICATES, PLAINTEXT } = process.env;
const { HTTP_HOST = '127.0.0.1', PORT = '3000' } = process.env;
const addresses = [...PEERS.matchAll(/([^,=]+)=([^,]+):(\d+)/g)];
const peers = Object.fromEntries(addresses.map(([, id, host, port]) => [id!, { host: host!, port: Number(port) }]));
const listen = peers[NODE_ID];
if (listen === undefined) throw new Error(`PEERS has no address for NODE_ID ${NODE_ID}`);
const pem = (name: string): string => readFileSync(`${CERTIFICATES}/${name}`, 'utf8');

const node = await startNode({
  node: NODE_ID,
  cluster: 'seats',
  listen,
  peers,
  dataDirectory: `orrery-out/seats/${NODE_ID}`,
  actors: [raftMember(seats, { members: FOUNDERS.split(',') })],
  allowPlaintext: PLAINTEXT === 'true',
  ...(CERTIFICATES && { tls: { ca: pem('ca.pem'), cert: pem(`${NODE_ID}.pem`), key: pem(`${NODE_ID}.key`) } }),
  halted(reason) {
    console.error(reason);
    process.exit(1); // As after a disk failure. Let a supervisor restart the process.
  },
});
const group = raftClient(node, seats);

async function route({ method, url = '', headers }: IncomingMessage): Promise<[status: number, body: unknown]> {
  const [, resource, name = '', user = ''] = url.split('/');
  switch (`${method} /${resource}`) {
    case 'PUT /seats': {
      const requestId = headers['idempotency-key']?.toString();
      return (await group.book({ seat: name, user }, { requestId })) ? [201, 'booked'] : [409, 'taken'];
    }
    case 'GET /seats':
      return [200, (await group.owner(name)) ?? null];
    case 'PUT /members':
      await group.addMember(name, { timeoutMs: 60_000 });
      return [200, group.status()];
    case 'GET /members':
      return [200, group.status()];
    default:
      return [404, 'use /seats/SEAT/USER, /seats/SEAT or /members'];
  }
}

createServer(async (request, response) => {
  const [status, body] = await route(request).catch(({ code, message, mayHaveHappened }: RequestError) => {
    return [code === 'invalid' ? 400 : 503, { message, mayHaveHappened }] as const;
  });
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}).listen(Number(PORT), HTTP_HOST);

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void node.stop().then(() => process.exit()));
