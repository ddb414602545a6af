import { readFileSync } from 'node:fs';
import { createServer, type IncomingMessage } from 'node:http';
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { startNode, type RequestError } from 'orrery/node';
import { raftClient, raftMember, stateMachine } from 'orrery/raft';

type Order = { id: string; count: number };
const { BUG } = process.env; // Switches on a bug for the hunt to find.

const office = stateMachine({
  init: () => ({ seats: new Map<string, number[]>(), waiting: new Map<string, Order>(), nextSeat: 1, token: 0 }),
  commands: {
    order(state, order: Order, { observe }) {
      const isKnown = state.waiting.has(order.id) || state.seats.has(order.id);
      if (isKnown && BUG !== 'no-deduplication') return;
      state.waiting.set(order.id, order);
      observe({ type: 'ordered', ...order });
    },
    takeOver(state, _input: void, { observe }) {
      observe({ type: 'took-over', token: ++state.token });
      return state.token;
    },
    assign(state, { token, id, seats }: { token: number; id: string; seats: number[] }, { observe }) {
      if (token !== state.token && BUG !== 'no-fencing') return false;
      state.waiting.delete(id);
      state.seats.set(id, seats);
      state.nextSeat += seats.length;
      observe({ type: 'assigned', token, id, seats });
      return true;
    },
  },
  queries: {
    next: (state) => ({ order: state.waiting.values().next().value, nextSeat: state.nextSeat }),
    seatsOf: (state, id: string) => state.seats.get(id),
  },
});

// PEERS lists this node and the members, as in `n1=10.0.0.1:7100,n2=10.0.0.2:7100`. FOUNDERS never changes.
const { NODE_ID = hostname(), PEERS = '', FOUNDERS = 'n1,n2,n3', CERTIFICATES, PLAINTEXT } = process.env;
const { HTTP_HOST = '127.0.0.1', PORT = '3000' } = process.env;
const addresses = [...PEERS.matchAll(/([^,=]+)=([^,]+):(\d+)/g)];
const peers = Object.fromEntries(addresses.map(([, id, host, port]) => [id!, { host: host!, port: Number(port) }]));
const listen = peers[NODE_ID];
if (listen === undefined) throw new Error(`PEERS has no address for NODE_ID ${NODE_ID}`);
const pem = (name: string): string => readFileSync(`${CERTIFICATES}/${name}`, 'utf8');

const node = await startNode({
  node: NODE_ID,
  cluster: 'tickets',
  listen,
  peers,
  dataDirectory: `orrery-out/tickets/${NODE_ID}`,
  actors: [raftMember(office, { members: FOUNDERS.split(',') })],
  allowPlaintext: PLAINTEXT === 'true',
  ...(CERTIFICATES && { tls: { ca: pem('ca.pem'), cert: pem(`${NODE_ID}.pem`), key: pem(`${NODE_ID}.key`) } }),
  halted(reason) {
    console.error(reason);
    process.exit(1); // As after a disk failure. Let a supervisor restart the process.
  },
});
const group = raftClient(node, office);

// Only the leader assigns seats. It can be deposed at any await, so each write carries its fencing token.
async function assignSeats(): Promise<void> {
  const token = await group.takeOver();
  while (group.status().role === 'leader') {
    const { order, nextSeat } = await group.next();
    await sleep(500); // Stands for work that is too slow for a command, such as asking a seating planner.
    if (order === undefined) continue;
    const seats = Array.from({ length: order.count }, (_, index) => nextSeat + index);
    if (!(await group.assign({ token, id: order.id, seats }))) return;
  }
}

async function route({ method, url = '' }: IncomingMessage): Promise<[status: number, body: unknown]> {
  const [, resource, id = '', value = ''] = url.split('/');
  switch (`${method} /${resource}`) {
    case 'PUT /orders':
      if (!/^[1-9]$/.test(value)) return [400, 'order 1 to 9 seats'];
      await group.order({ id, count: Number(value) });
      return [202, 'accepted'];
    case 'GET /orders':
      return [200, (await group.seatsOf(id)) ?? null];
    case 'PUT /members':
      await group.addMember(id, value, { timeoutMs: 60_000 });
      return [200, group.status()];
    case 'GET /members':
      return [200, group.status()];
    default:
      return [404, 'use /orders/ID/COUNT, /orders/ID, /members/ID/ADDRESS or /members'];
  }
}

createServer(async (request, response) => {
  const [status, body] = await route(request).catch(({ code, message, mayHaveHappened }: RequestError) => {
    return [code === 'invalid' ? 400 : 503, { message, mayHaveHappened }] as const;
  });
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
}).listen(Number(PORT), HTTP_HOST);

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void node.stop().then(() => process.exit()));

while (!node.signal.aborted) {
  // A failed write may still arrive. The next call takes a new token, which makes that write harmless.
  if (group.status().role === 'leader') await assignSeats().catch(() => undefined);
  await sleep(200);
}
