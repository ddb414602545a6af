import { actor, messages } from 'orrery';
import { startNode } from 'orrery/node';
import { configurationOf } from 'orrery/raft';

// Makes a stopped member the only voter of its group, by appending that configuration to its log.
const [cluster, node, dataDirectory] = process.argv.slice(2);
if (!cluster || !node || !dataDirectory) throw new Error('usage: keep-only CLUSTER NODE DATA_DIRECTORY');

const definition = actor(messages('keep-only', {}), {
  init: (): { term?: number } => ({}),
  recover: ({ cells }) => ({ ...(cells.get('hard-state') as { term: number }) }),
  start(context, { term }) {
    if (term === undefined) throw new Error(`${dataDirectory} holds no Raft member`);
    context.storage.append({ term, requestId: '', command: null, configuration: configurationOf([node]) });
    context.storage.delete('lost-data'); // A backup that the old group refused can found the new one.
    context.observe({ type: 'kept-only' });
  },
  on: {},
});

const actors = [{ name: 'raft', definition, params: null }];
const listen = { host: '127.0.0.1', port: 0 };
await (await startNode({ node, cluster, dataDirectory, actors, listen, peers: {} })).stop();
console.log(`${node} is now the only voter. Start it as usual.`);
