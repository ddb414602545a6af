import { join } from 'node:path';
import { expect, test } from 'vitest';
import { scenario } from '../../define-scenario.js';
import type { Scenario } from '../../scenario.js';
import { nodeProcess } from '../node-process.js';
import { simulate, writeProject } from '../simulate.fixture.js';

/** The server waits for a store, as it would during a migration, and listens afterwards. */
function slowStart(startMs: number, request = "'http://api:3000'", store = "1, 'store'"): Scenario {
  const folder = writeProject({
    'store.cjs': `require('net').createServer((socket) => setTimeout(() => socket.write('done'), ${startMs}).unref()).listen(1)`,
    'api.cjs': `require('net').connect(${store}).on('error', () => setInterval(() => {}, 1000)).on('data', () => require('http').createServer((request, response) => request.pipe(response)).listen(3000))`,
    'client.cjs': `fetch(${request}).then((response) => response.text()).then((text) => console.log(text.length))`,
  });
  const nodes = [{ id: 'store' }, { id: 'api' }, { id: 'client', role: 'client' as const }];
  const programs = Object.fromEntries(nodes.map(({ id }) => [id, () => [nodeProcess(join(folder, `${id}.cjs`))]]));
  return scenario({ name: 'slow-start', faults: 'none', programs, setup: () => ({ nodes }) });
}

test.each([
  [9_500, 1],
  [15_000, 1_000_000],
  [200_000, 1],
])('a request waits for a start of %d ms', async (startMs, bytes) => {
  const request = `'http://api:3000', { method: 'POST', body: 'x'.repeat(${bytes}) }`;
  expect(await simulate(slowStart(startMs, request))).toMatchObject({ lines: [String(bytes)], violation: undefined });
});

test.each([
  ['api was not listening on port 3000 after 240 s', slowStart(1e6)],
  ['api was still starting', slowStart(15_000, "'http://api:3000', { signal: AbortSignal.timeout(2000) }")],
  ['could not connect to localhost:27017', slowStart(1, undefined, "27017, '127.0.0.1'")],
  ['api listens on port 3000, but client connected to port 80', slowStart(1, "'http://api'")],
])('a failure says: %s', async (message, failing) => expect((await simulate(failing)).violation).toContain(message));
