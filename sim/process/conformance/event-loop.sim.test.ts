import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { runBothWays } from './compare.fixture.js';

const ORDER = `
  setImmediate(() => console.log('immediate'));
  Promise.resolve().then(() => console.log('promise'));
  process.nextTick(() => console.log('tick'));
  queueMicrotask(() => console.log('microtask'));
  console.log('sync');`;

const PROGRAMS = {
  'the top level of an ES module': ORDER,
  'the top level of an ES module that awaits': `${ORDER}; await null;`,
  'the top level of a CommonJS module': { 'main.cjs': ORDER },
  'timers and immediates': `
    setTimeout(() => {
      setTimeout(() => console.log('timeout'), 0);
      setImmediate(() => {
        console.log('first');
        process.nextTick(() => console.log('tick between immediates'));
      });
      setImmediate((word) => console.log(word), 'second');
      clearImmediate(setImmediate(() => console.log('cleared')));
    }, 1);`,
  'the methods of a timer': `
    let count = 0;
    const interval = setInterval(function () {
      console.log('interval', this === interval, ++count);
      if (count === 3) clearInterval(interval);
    }, 1);
    clearTimeout(Number(setTimeout(() => console.log('cleared by id'), 1)));
    const idle = setTimeout(() => console.log('unreferenced'), 20_000).unref();
    console.log(idle.hasRef());
    try { setTimeout('code'); } catch (error) { console.log(error.code); }
    process.once('beforeExit', () => {
      const again = setTimeout(() => { console.log('refreshed', count); if (++count < 5) again.refresh(); }, NaN);
    });
    process.on('exit', (code) => console.log('exit', code));`,
  'timers as promises': `
    import { setTimeout as sleep, setInterval as every, scheduler } from 'node:timers/promises';
    import { promisify } from 'node:util';
    console.log(await sleep(1, 'slept'), await promisify(setTimeout)(1, 'promisified'), await scheduler.yield());
    const keepAlive = setInterval(() => {}, 1000);
    await sleep(60_000, 0, { signal: AbortSignal.timeout(1) }).catch((e) => console.log(e.name, e.code, e.cause.name));
    await sleep(1, 0, { signal: AbortSignal.abort() }).catch((error) => console.log(error.name));
    clearInterval(keepAlive);
    let count = 0;
    for await (const value of every(1, 'tick')) if (++count === 3) { console.log(value); break; }`,
  AsyncLocalStorage: `
    import { AsyncLocalStorage } from 'node:async_hooks';
    import { pbkdf2 } from 'node:crypto';
    const storage = new AsyncLocalStorage();
    const hops = [setTimeout, setImmediate, process.nextTick, queueMicrotask, (f) => pbkdf2('a', 'b', 1, 8, 'sha1', f)];
    const follow = async () => {
      const seen = [];
      for (const hop of hops) seen.push(await new Promise((resolve) => hop(() => resolve(storage.getStore()))));
      return seen.join();
    };
    console.log(await Promise.all([storage.run('a', follow), storage.run('b', follow)]), storage.getStore());`,
  'handlers for uncaught errors': `
    process.on('uncaughtException', (error, origin) => console.log(origin, error.message));
    const steps = [
      () => { throw new Error('timer'); },
      () => process.nextTick(() => { throw new Error('tick'); }),
      () => queueMicrotask(() => { throw new Error('microtask'); }),
      () => void Promise.reject(new Error('no handler')),
      () => { process.on('unhandledRejection', (error) => console.log('rejection', error.message)); Promise.reject(new Error('handled')); },
      () => { const target = new EventTarget(); target.addEventListener('x', () => { throw new Error('listener'); }); target.dispatchEvent(new Event('x')); },
    ];
    const next = () => { if (steps.length > 1) setTimeout(next, 1); steps.shift()(); };
    setTimeout(next, 1);`,
  'an uncaught error': `
    process.on('exit', (code) => console.log('exit', code));
    setTimeout(() => { process.nextTick(() => console.log('too late')); throw new Error('boom'); });`,
  'process.exit': `
    process.on('exit', (code) => console.log('exit', code));
    await null;
    try { process.exit(3); } finally { console.log('too late'); }`,
  'process.exitCode': `process.exitCode = 4; setTimeout(() => console.log('last'), 1);`,
  'a top-level await that never settles': `console.log('waiting'); await new Promise(() => {});`,
  signals: `
    const keepAlive = setInterval(() => {}, 1000);
    process.once('SIGINT', (name) => { console.log(name); process.kill(process.pid, 'SIGTERM'); });
    process.kill(process.pid, 'SIGINT');
    console.log('sent');`,
};

/** Generates nested calls of the scheduling functions, each of which prints its own position. */
const { calls } = fc.letrec<{ calls: { how: string; inner: unknown }[] }>((tie) => ({
  calls: fc.array(
    fc.record({
      how: fc.constantFrom('process.nextTick', 'queueMicrotask', 'setImmediate', 'then', 'awaited', 'returned'),
      inner: fc.oneof({ maxDepth: 4 }, fc.constant([]), tie('calls'), tie('calls')),
    }),
    { maxLength: 4 },
  ),
}));

const codeOf = (list, path) =>
  list.map(({ how, inner }, i) => `${how}(() => { log('${path}.${i}'); ${codeOf(inner, `${path}.${i}`)} });`).join('');

describe('the event loop behaves as on real Node', () => {
  test.each(Object.entries(PROGRAMS))('%s', async (_, program) => {
    const { real, simulated } = await runBothWays(program);
    expect(real.lines).not.toEqual([]);
    expect(simulated).toEqual(real);
  });

  test('200 random programs of ticks, microtasks and immediates', async () => {
    const programs = (await fc.sample(calls, 200)).map((list, index) => `() => { ${codeOf(list, String(index))} }`);
    const { real, simulated } = await runBothWays(`
      const { log } = console;
      const then = (f) => Promise.resolve().then(f);
      const awaited = async (f) => { await null; await Promise.resolve(); f(); };
      const returned = (f) => (async () => Promise.resolve())().then(f);
      const programs = [${programs.join()}];
      process.on('beforeExit', () => programs.length > 0 && setImmediate(programs.shift()));`);
    expect(real.lines.length).toBeGreaterThan(400);
    expect(simulated).toEqual(real);
  });
});
