import { expect, test } from 'vitest';
import { scenario } from '../define-scenario.js';
import type { WorkItem } from '../setup.js';
import { nodeProcess } from './node-process.js';
import { areCollected, simulate, simulateProgram, writeProject } from './simulate.fixture.js';

function serverAndClient(server: string, client: string, workload: WorkItem[] = []) {
  const folder = writeProject({ 'server.mjs': server, 'client.mjs': client });
  return scenario({
    name: 'lifetime',
    programs: {
      server: () => [nodeProcess(`${folder}/server.mjs`)],
      client: () => [nodeProcess(`${folder}/client.mjs`)],
    },
    setup: () => ({ nodes: [{ id: 'server' }, { id: 'client', role: 'client' }], workload }),
    faults: 'none',
  });
}

test('a client starts late enough for a server that is slow to listen, and misses no message', async () => {
  const { lines, violation } = await simulate(
    serverAndClient(
      `import net from 'node:net'; setTimeout(() => net.createServer((socket) => socket.end()).listen(80), 50);`,
      `import net from 'node:net'; process.once('message', console.log);
       net.connect(80, 'server', () => console.log('connected')).resume();`,
      [{ atMs: 20, to: 'client/process', message: { type: 'message', value: 'early' } }],
    ),
  );
  expect({ lines, violation }).toEqual({ lines: ['early', 'connected'], violation: undefined });
});

test('a client that cannot connect reports the cause', async () => {
  const { violation } = await simulate(serverAndClient('', `await fetch('http://server:81');`));
  expect(violation).toMatch(/fetch failed \(Error: connect ECONNREFUSED 10.0.0.1:81\)/);
});

test('a program that does not return a list is reported by name', async () => {
  const programs = { server: () => nodeProcess('/server.js') as never, client: () => [] };
  await expect(simulate({ ...serverAndClient('', ''), programs })).rejects.toThrow(
    'programs.server must return a list',
  );
});

test('a process can redefine and delete simulated globals without changing those of the host', async () => {
  const names = ['crypto', 'performance', 'fetch', 'setInterval'];
  const describeHost = () => [
    ...names.map((name) => [Reflect.get(globalThis, name), Object.getOwnPropertyDescriptor(globalThis, name)]),
    Object.getOwnPropertyDescriptor(process, 'emit'),
  ];
  const [values, emit] = [names.map((name) => Reflect.get(globalThis, name)), describeHost().at(-1)];
  // The thread's first process turns the accessors `crypto` and `performance` into plain values.
  await simulateProgram('');
  const before = describeHost();
  const { lines } = await simulateProgram(`
    for (const name of ['crypto', 'performance', 'fetch']) Object.defineProperty(globalThis, name, { get: () => name });
    delete globalThis.setInterval;
    setTimeout(() => console.log(crypto, performance, fetch, typeof setInterval), 10);`);
  expect(lines).toEqual(['crypto performance fetch undefined']);
  expect(describeHost()).toEqual(before);
  expect(describeHost().at(-1)).toEqual(emit);
  names.forEach((name, index) => expect(Reflect.get(globalThis, name)).toBe(values[index]));
});

test.each(['Date', 'performance'])("a run restores the host's own accessor for %s", async (name) => {
  const [before, value] = [Object.getOwnPropertyDescriptor(globalThis, name)!, Reflect.get(globalThis, name)];
  const get = (): unknown => value;
  Object.defineProperty(globalThis, name, { get, set: () => undefined });
  try {
    await simulateProgram('');
    expect(Object.getOwnPropertyDescriptor(globalThis, name)).toMatchObject({ get });
  } finally {
    Object.defineProperty(globalThis, name, before);
  }
});

test("Node's accessors on the global object stay plain values after a run", async () => {
  await simulateProgram('');
  for (const name of ['process', 'performance', 'crypto', 'navigator'])
    expect(Object.getOwnPropertyDescriptor(globalThis, name), name).toMatchObject({ writable: true });
});

test('the heaps of a run are released after the next run, even while its result is kept', async () => {
  const heaps: WeakRef<object>[] = [];
  // Processes share `Math` with the test, but have their own `WeakRef`.
  const [Ref, key] = [WeakRef, Symbol.for('lifetime.remember')];
  Reflect.set(Math, key, (value: object) => heaps.push(new Ref(value)));
  const remember = `Math[Symbol.for('lifetime.remember')]`;
  const busy = serverAndClient(
    `import { AsyncLocalStorage } from 'node:async_hooks'; import { open } from 'node:fs/promises'; import express from 'express';
     const storage = new AsyncLocalStorage();
     const app = express().get('/', (request, response) => storage.run(app, async () => {
       await open('log', 'a'); setInterval(() => app, 9000); response.write('unfinished');
     }));
     ${remember}(app.listen(80));`,
    `const response = await fetch('http://server', { signal: AbortSignal.timeout(1e6) });
     globalThis.kept = response; ${remember}(response); await response.text();`,
  );
  const { result } = await simulate({ ...busy, healMs: 20_000 });
  await simulate(busy, { seed: 2 }).finally(() => Reflect.deleteProperty(Math, key));
  await expect.poll(() => areCollected(heaps)).toEqual([true, true, false, false]);
  expect(result.violations.map(({ property }) => property)).toEqual(['clientsFinish']);
});
