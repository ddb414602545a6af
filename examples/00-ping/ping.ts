import { actor, messages } from 'orrery';
import { explore } from 'orrery/hunt';
import { startNode } from 'orrery/node';
import { scenario } from 'orrery/sim';

const definition = actor(messages('ping', { ping: {} }), {
  init: () => ({}),
  start: (context) => context.send(context.node === 'a' ? 'b/ping' : 'a/ping', { type: 'ping' }),
  on: { ping: (context) => context.observe({ type: 'pinged' }) },
});
const actors = [{ name: 'ping', definition, params: null }];

// In the simulator, with lost messages, crashes and partitions:
const programs = { a: () => actors, b: () => actors };
const setup = () => ({ nodes: [{ id: 'a' }, { id: 'b' }] });
const { failure } = await explore(scenario({ name: 'ping', programs, setup, faults: { maxDown: 1 } }), { seeds: 20 });
console.log(failure ?? '20 seeds passed');

// Over TCP, until you press Ctrl-C:
const peers = { a: { host: '127.0.0.1', port: 7101 }, b: { host: '127.0.0.1', port: 7102 } };
for (const [node, listen] of Object.entries(peers)) {
  const options = { node, listen, peers, actors, cluster: 'ping', dataDirectory: `orrery-out/${node}` };
  await startNode({ ...options, observed: ({ observation }) => console.log(node, observation.type) });
}
