import { expect, test } from 'vitest';
import { simulate } from '../../sim/process/simulate.fixture.js';
import { application, outcomeOf, scenarioOf } from './simulate.fixture.js';

test('inputs and results keep their types, and a handler throws the error classes of the library', async () => {
  const app = application(`
    scheduler.handle('echo', (input) => ({ input, isDate: input.at instanceof Date }));
    scheduler.handle('refuse', () => { throw new orrery.PermanentFailure('no such customer'); });
    scheduler.handle('slow', (_input, { signal }) => sleep(5_000, null, { signal }), { timeoutMs: 200, retry: { maxAttempts: 1 } });
    scheduler.on('completed', ({ task }) => observe({ type: 'event', task }));`);
  const input = { at: new Date(5), ids: new Set([1n]) };
  const submit = [{ task: 'echo', input }, { task: 'refuse' }, { task: 'slow' }];
  const { runs, observed } = await outcomeOf(app, { submit });
  const run = (name: string) => runs.find(({ task }) => task === name);
  expect(run('echo')).toMatchObject({ state: 'SUCCEEDED', input, result: { input, isDate: true } });
  expect(run('refuse')).toMatchObject({ state: 'FAILED', reason: 'no such customer', attempts: [{ attempt: 1 }] });
  expect(run('slow')).toMatchObject({ state: 'FAILED', attempts: [{ outcome: 'timed-out' }] });
  expect(observed('event')).toEqual([{ type: 'event', task: 'echo' }]);
});

test('a client imports the application, and submits, cancels and reads runs', async () => {
  const app = application(`
    export const wait = scheduler.handle('wait', async (ms, { signal, progress }) => {
      observe({ type: 'ran', host: process.env.HOST });
      progress('half');
      signal.addEventListener('abort', () => observe({ type: 'aborted' }));
      return sleep(ms, 'done', { signal });
    });`);
  const client = `
    import assert from 'node:assert/strict';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { TaskFailed, TaskRejected } from 'orrery/tasks';
    import { scheduler, wait } from './app.mjs';
    assert.equal(await (await wait.submit(10)).result(), 'done');
    const long = await wait.submit(50_000);
    await sleep(300);
    assert.equal((await long.progress()).value, 'half');
    await long.cancel();
    await assert.rejects(long.result(), TaskFailed);
    await assert.rejects(wait.submit(1, { delay: 1 }), TaskRejected);
    await wait.pause();
    const held = await wait.submit(1);
    assert.match(await held.heldBack(), /paused/);
    await wait.resume();
    await scheduler.close();`;
  const { runs, observed } = await outcomeOf({ 'app.mjs': app, 'client.mjs': client }, { env: (HOST) => ({ HOST }) });
  expect(runs.map(({ state }) => state)).toEqual(['SUCCEEDED', 'CANCELLED', 'SUCCEEDED']);
  expect(observed('aborted')).toHaveLength(1);
  expect(observed('ran')).toHaveLength(3);
  expect(observed('ran', { host: 'client' })).toEqual([]);
});

test("a client calls the application's server, which submits a run and waits for its result", async () => {
  const app = `
    const { Scheduler, inThread } = require('orrery/tasks');
    const scheduler = new Scheduler({ config: 'no-such-file.yaml' });
    const double = scheduler.handle('double', inThread('./work.mjs', 'double'));
    const server = require('node:http').createServer(async (_request, response) => {
      response.end(String(await (await double.submit(21)).result()));
    });
    scheduler.start().then(() => server.listen(3000));`;
  const { observed } = await outcomeOf({
    'app.cjs': app,
    'work.mjs': 'export const double = (n) => 2 * n;',
    'client.mjs': `import { observe } from 'orrery/process';
      observe({ type: 'response', text: await (await fetch('http://n2:3000')).text() });`,
  });
  expect(observed('response')).toEqual([{ type: 'response', text: '42' }]);
});

test('a worker runs as many handlers concurrently as it has slots', async () => {
  const handler = `let running = 0;
    scheduler.handle('work', async () => { observe({ type: 'running', count: ++running }); await sleep(5_000); running--; });`;
  const submit = Array.from({ length: 12 }, () => ({ task: 'work' }));
  const { observed } = await outcomeOf(application(handler, '', "{ folder: 'data', slots: 10 }"), {
    workers: 1,
    submit,
  });
  expect(Math.max(...observed('running').map(({ count }) => count as number))).toBe(10);
});

test('a worker that closes hands its attempt over', async () => {
  const app = application(`scheduler.handle('work', async (_input, { attempt, signal }) => {
    if (attempt === 1) void scheduler.close({ graceMs: 100 });
    await sleep(1_000, null, { signal });
  });`);
  const { runs, observed } = await outcomeOf(app, { submit: [{ task: 'work' }] });
  expect(runs).toMatchObject([{ attempts: [{ outcome: 'handed-over' }, { outcome: 'succeeded' }] }]);
  expect(observed('process-exited')).toMatchObject([{ code: 0 }]);
});

test('the default log names the worker', async () => {
  const scenario = scenarioOf(application(`scheduler.handle('work', () => Promise.reject(new Error('no')));`), {
    workers: 2,
    maxFaults: 0,
    submit: [{ task: 'work', options: { route: { node: 'n2' } } }],
  });
  const { result } = await simulate(scenario, { seed: 1 });
  const output = result.narration!.find(
    ({ node, observation }) => node === 'n2' && observation.type === 'process-output',
  );
  expect(output?.observation['text']).toContain('"node":"n2","message":"attempt-failed"');
});

const UNCAUGHT = application(`scheduler.handle('work', async (_input, { attempt }) => {
  if (attempt === 1) setTimeout(() => { throw new Error('stray'); }, 10);
  await sleep(100);
});`);

test('an uncaught error in a handler fails the seed', async () => {
  await expect(outcomeOf(UNCAUGHT, { submit: [{ task: 'work' }] })).rejects.toThrow(
    /^process-failed: .*uncaught exception at .*app\.mjs:6: Error: stray/,
  );
});

test('with restart, an uncaught error ends the worker and loses its attempt', async () => {
  const { runs, observed } = await outcomeOf(UNCAUGHT, { submit: [{ task: 'work' }], restart: true, workers: 1 });
  expect(runs).toMatchObject([{ attempts: [{ outcome: 'lost' }, { outcome: 'succeeded' }] }]);
  expect(observed('scheduler-started')).toHaveLength(2);
});

test('a seed ends although the application submits runs forever', async () => {
  const app = application(
    `const work = scheduler.handle('work', () => sleep(1_500));`,
    `setInterval(() => work.submit(null), 500);`,
  );
  const { runs } = await outcomeOf(app, { workers: 1, faultMs: 5_000 });
  expect(runs.length).toBeLessThan(15);
});

test('a seed does not wait for later ticks of a schedule, or for a run that is due tomorrow', async () => {
  const app = application(
    `const work = scheduler.handle('work', () => sleep(1_500));`,
    `await work.schedule('often', { cron: '* * * * * *', overlap: 'allow' }, null);
     await work.submit(null, { key: 'tomorrow', delayMs: 86_400_000 });`,
  );
  const { runs } = await outcomeOf(app, { workers: 1 });
  expect(new Set(runs.map(({ task }) => task))).toEqual(new Set(['often']));
  expect(runs.length).toBeLessThan(10);
});
