import { join } from 'node:path';
import { expect, test } from 'vitest';
import { testOperations } from '../../hunt/operations-test.js';
import { writeProject } from '../../process/simulate.fixture.js';
import { entriesIn, report } from './service.fixture.js';

test.each([
  ['command fails, because the state is not compared', 'group.set((await group.get()) + 1)', ['api/raft']],
  ['query passes', 'group.get()', []],
])("an operation with a state machine's %s", async (_name, code, entries) => {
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
        await ${code};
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
  const outcome = await testOperations(place, definition, 0, async () => []);
  expect(entriesIn(outcome.report), outcome.report).toEqual(entries);
  expect(outcome.report).toMatch(new RegExp(`^${entries.length} failure`));
});

const BANK = { bank: { module: './bank.cjs', role: 'sink' } };

/** `clock` has stored data, and changes and observes by itself, and `router` only forwards. */
const ACTORS = `import { actor, messages } from 'orrery'; import { startNode } from 'orrery/node';
  const accepted = messages('all', { get: {}, add: {}, tick: {}, done: {} });
  const spec = (name, on, start = () => {}) => ({ name, params: null, definition: actor(accepted, { init: () => ({ n: 0 }), on, start }) });
  const get = (context) => context.reply({ type: 'done' });
  const tickLater = (context) => context.setTimer('tick', 100, { type: 'tick' });
  const actors = [
    spec('counter', { get, add: (_, state) => void state.n++ }),
    spec('router', { add(context) { context.send(TICKS ? 'api/clock' : 'api/counter', { type: 'add' }); get(context); } }),
    ...(TICKS ? [spec('clock', { add(context, state) { state.n++; get(context); }, tick(context, state) { context.observe({ type: 'ticked', n: ++state.n }); tickLater(context); } }, (context) => { context.storage.put('id', 1); tickLater(context); })] : []),
  ];
  const node = await startNode({ node: 'api', cluster: 'c', listen: { host: '127.0.0.1', port: 7100 }, peers: {}, dataDirectory: 'data', actors });`;

test.each([
  ['changes an actor through another', false, "node.ask('api/router', { type: 'add' })", ['api/counter']],
  [
    'changes the memory of an actor that a timer changes too',
    true,
    "node.ask('api/clock', { type: 'add' })",
    ['api/clock'],
  ],
  ['changes such an actor through another', true, "node.ask('api/router', { type: 'add' })", ['api/clock']],
  ['leaves a busy actor alone', true, '0', []],
  ['only reads an actor', false, "node.ask('api/counter', { type: 'get' })", []],
])('an operation that %s', async (_name, ticks, code, entries) => {
  const service = `const TICKS = ${ticks}; ${ACTORS}
    async function handle() { await (${code}); await fetch('http://bank', { method: 'POST' }); }`;
  const text = await report(service, BANK);
  expect(entriesIn(text), text).toEqual(entries);
  expect(text).toMatch(new RegExp(`^${entries.length} failure`));
});
