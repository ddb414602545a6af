// Starts this simulated process's node, as one of three members. `NODE` and `BACKEND` say which.
import assert from 'node:assert';
import { actor, messages, t } from '../../runtime/index.js';
import { startNode } from '../../runtime/node/index.js';
import { BACKENDS } from '../../protocols/node/coordinator/backends.fixture.js';

const { NODE: id = '', BACKEND } = process.env;
const { coordinator, stores } = BACKENDS.find(({ name }) => name === BACKEND) ?? assert.fail('unknown backend');
const members = ['n1', 'n2', 'n3'];
const cluster = { members, stores: members.slice(0, stores) };
const ids = actor(messages('ids', { next: {}, id: { id: t.string } }), {
  init: () => null,
  on: { next: (context) => context.reply({ type: 'id', id: context.uniqueId() }) },
});

export const node = await startNode({
  node: id,
  cluster: 'c',
  dataDirectory: 'data',
  listen: { host: '0.0.0.0', port: 7000 },
  peers: Object.fromEntries(members.filter((host) => host !== id).map((host) => [host, { host, port: 7000 }])),
  allowPlaintext: true,
  journal: 'written',
  actors: [
    ...(cluster.stores.includes(id) ? coordinator.storeActors(id, cluster, null) : []),
    ...coordinator.memberActors(id, cluster, null),
    { name: 'ids', definition: ids, params: null },
  ],
  event: () => undefined,
  halted: (reason) => assert.fail(reason),
});

export async function uniqueId(): Promise<string> {
  return String((await node.ask('ids', { type: 'next' }))['id']);
}
