// `orrery/node`: actors over TCP. Saved state survives a restart, and a second node cannot use the same folder.
import { DirectoryInUseError, startNode } from 'orrery/node';
import { client, pinged } from '../data/ping.mjs';
import { freePorts, until } from '../../support/waiting.mjs';

const [s1, c1] = (await freePorts(2)).map((port) => ({ host: '127.0.0.1', port }));
const server = () =>
  startNode({
    node: 's1',
    cluster: 'compat',
    actors: [{ name: 'ping', definition: pinged, params: null }],
    listen: s1,
    peers: { c1 },
    dataDirectory: 's1',
  });
let served = await server();
const caller = await startNode({
  node: 'c1',
  cluster: 'compat',
  actors: [{ name: 'client', definition: client, params: null }],
  listen: c1,
  peers: { s1 },
  dataDirectory: 'c1',
});
const outside = caller.connect(() => undefined);
const answered = async (n) => {
  await until('the responses', () => caller.stateOf('client').answered.size >= n);
  return caller.stateOf('client').answered.size;
};
for (const id of ['a', 'b']) outside.ask('client', { type: 'go', id });
console.log('answered', await answered(2));
await server().then(
  () => console.log('two at once!'),
  (error) => console.log(error instanceof DirectoryInUseError),
);
await served.stop();
served = await server();
outside.ask('client', { type: 'go', id: 'c' });
console.log('answered', await answered(3), 'counted', served.stateOf('ping').count);
await caller.stop();
await served.stop();
