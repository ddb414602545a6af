import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, expect, test } from 'vitest';
// Worker threads load the compiled code. `npm test` builds first.
import { runInThreads, ThreadPool } from '../../../dist/sim/placement/index.js';
import { simulate, writeProject } from '../simulate.fixture.js';

const pool = new ThreadPool();
afterAll(() => pool.close());

const folder = writeProject({
  'server.mjs': `
    import net from 'node:net';
    net.createServer((socket) => socket.on('error', () => {}).pipe(socket)).listen(80);`,
  'client.mjs': `
    import net from 'node:net';
    import { observe } from 'orrery/process';
    setInterval(() => {
      const socket = net.connect(80, 'server').on('error', ({ code }) => observe({ type: code }));
      socket.on('data', () => observe({ type: 'echo' })).write('hello');
    }, 200);`,
  'scenario.mjs': `
    import { nodeProcess } from 'orrery/sim';
    const ids = ['client', 'server'];
    export default {
      name: 'sockets',
      programs: Object.fromEntries(ids.map((id) => [id, () => [nodeProcess(new URL(id + '.mjs', import.meta.url))]])),
      setup: () => ({ nodes: ids.map((id) => ({ id, program: id, params: null, role: 'server' })), workload: [] }),
      faults: 'none', faultMs: 1500, healMs: 500, properties: {},
    };`,
});

test('sockets behave the same in threads as inline', async () => {
  const module = pathToFileURL(join(folder, 'scenario.mjs')).href;
  const target = { kind: 'node', node: 'server' } as const;
  const faults = [
    { name: 'a', fault: 'reset', at: { ms: 300 }, forMs: 100, target, params: {} },
    { name: 'b', fault: 'crash', at: { ms: 700 }, forMs: 400, target, params: { loss: 'process' } },
  ];
  const spec = { seed: 1, plan: { maxDown: 1, faults } };
  const inline = await simulate((await import(module)).default, spec);
  const threaded = await runInThreads({ module, export: 'default', params: {} }, spec, { threads: 2, pool });
  expect(inline.observations.map(({ type }) => type)).toEqual(
    expect.arrayContaining(['echo', 'ECONNRESET', 'ECONNREFUSED']),
  );
  expect([threaded.verdict, threaded.fingerprint]).toEqual(['passed', inline.result.fingerprint]);
});
