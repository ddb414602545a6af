import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testOperations } from '../../hunt/operations-test.js';
import { writeProject } from '../../process/simulate.fixture.js';

test('an operation that uses the actors of its server fails, because their state is not compared', async () => {
  const folder = writeProject({
    'api.mjs': `import { createServer } from 'node:http';
      import { hostname } from 'node:os';
      import { startNode } from 'orrery/node';
      import { raftClient, raftMember, stateMachine } from 'orrery/raft';
      const counter = stateMachine({ init: () => ({ n: 0 }), commands: { set: (state, n) => void (state.n = n) }, queries: { get: ({ n }) => n } });
      const peers = { 'api-1': { host: 'api-1', port: 7100 }, 'api-2': { host: 'api-2', port: 7100 } };
      const actors = [raftMember(counter, { members: Object.keys(peers) })];
      const node = await startNode({ node: hostname(), cluster: 'c', listen: peers[hostname()], peers, allowPlaintext: true, dataDirectory: 'data', actors });
      const group = raftClient(node, counter);
      createServer(async (_, response) => {
        await group.set((await group.get()) + 1);
        await fetch('http://mail', { method: 'POST' });
        response.end();
      }).listen(80);`,
    'mail.cjs': "require('http').createServer((_, response) => response.end()).listen(80)",
    'api.test.mjs': `import { simulateServers } from 'orrery/vitest'; import { setTimeout } from 'node:timers/promises';
      simulateServers('api', { setup: () => setTimeout(3000), operations: { count: () => fetch('http://api') } });`,
  });
  const servers = { api: { module: './api.mjs', replicas: 2 }, mail: { module: './mail.cjs', role: 'sink' } };
  const definition = { servers, operations: { count() {} }, healMs: 500 };
  const place = { file: join(folder, 'api.test.mjs'), test: 'api', index: 0 };
  const { report } = await testOperations(place, definition, 0, async () => []);
  expect(report).toContain('count wrote to api/raft, which Orrery cannot compare');
});
