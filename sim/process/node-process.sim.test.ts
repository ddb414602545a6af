import { describe, expect, test } from 'vitest';
import { actor } from '../../runtime/actor/actor.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { messages } from '../../runtime/schema/schema.js';
import { threadGuard } from '../guard/guard.js';
import { runInline } from '../world/run-inline.js';
import { nodeProcess } from './node-process.js';
import { processScenario, simulate, simulateProgram, writeProject } from './simulate.fixture.js';

const scenarioOf = (main, workload?) =>
  processScenario(writeProject({ 'main.mjs': main }), { n1: 'main.mjs' }, workload);
const fault = (kind, atMs, forMs, params = {}) => ({
  seed: 1,
  plan: {
    maxDown: 1,
    faults: [
      { name: 'f1', fault: kind, at: { ms: atMs }, forMs, target: { kind: 'node' as const, node: 'n1' }, params },
    ],
  },
});

describe('time and randomness', () => {
  const RANDOM = `
    import { observe } from 'orrery/process';
    import { randomUUID, randomBytes } from 'node:crypto';
    await new Promise((resolve) => setTimeout(resolve, Math.random() * 1000));
    observe({ type: 'drawn', at: Date.now(), since: performance.now(), id: randomUUID(), web: crypto.randomUUID(), bytes: randomBytes(8) });`;

  test('a seed decides every value, with or without the guard and narration', async () => {
    const scenario = scenarioOf(RANDOM);
    const first = await simulate(scenario);
    const other = await simulate(scenario, { seed: 2 });
    const again = await simulate(scenario, { seed: 1 }, { guard: threadGuard(), narrate: false });
    expect(first.violation).toBeUndefined();
    expect(again.observations).toEqual(first.observations);
    expect(again.result.fingerprint).toBe(first.result.fingerprint);
    const [drawn, otherDrawn] = [first, other].map(({ observations }) =>
      observations.find(({ type }) => type === 'drawn'),
    );
    for (const field of ['at', 'since', 'id', 'web', 'bytes']) expect(otherDrawn![field]).not.toEqual(drawn![field]);
  });

  test('all clocks advance by the delay of a timer', async () => {
    const { lines } = await simulateProgram(`
      const read = () => [Date.now(), +new Date(), performance.now(), Number(process.hrtime.bigint()) / 1e6, process.uptime() * 1000];
      const before = read();
      setTimeout(() => console.log(read().map((ms, i) => Math.round(ms - before[i])).join()), 45_000);`);
    expect(lines).toEqual(['45000,45000,45000,45000,45000']);
  });

  test('a busy wait ends, and delays what the process does next', async () => {
    const { result, lines } = await simulate(
      scenarioOf(
        `import { observe } from 'orrery/process';
        process.once('message', () => console.log(performance.now() >= 200));
        for (const end = Date.now() + 200; Date.now() <= end; );
        observe({ type: 'waited' });`,
        [{ atMs: 100, to: 'n1/process', message: { type: 'message', value: null } }],
      ),
    );
    const waited = result.trace!.find(
      (each) => each.kind === 'observation' && each.record.observation.type === 'waited',
    );
    expect(waited).toMatchObject({ record: { atUs: expect.toSatisfy((atUs) => atUs > 200_000) } });
    expect(lines).toEqual(['true']);
  });

  test('polling with setImmediate lets timers fire', async () => {
    const { lines } = await simulateProgram(`
      let isDone = false;
      setTimeout(() => (isDone = true), 20);
      while (!isDone) await new Promise(setImmediate);
      console.log('done');`);
    expect(lines).toEqual(['done']);
  });
});

describe('faults', () => {
  test('a crash runs no finally block or exit handler, and the modules start afresh', async () => {
    const { lines } = await simulateProgram(
      `console.log('start', globalThis.starts ?? 0);
      globalThis.starts = 1;
      process.on('exit', () => console.log('exit'));
      try { await new Promise((resolve) => setTimeout(resolve, 5000)); } finally { console.log('finally'); }`,
      {},
      fault('crash', 1000, 1000),
    );
    expect(lines).toEqual(['start 0', 'start 0', 'finally', 'exit']);
  });

  test('a pause delays timers', async () => {
    const program = 'setTimeout(() => console.log(Math.round(performance.now() / 1000)), 2000)';
    expect((await simulateProgram(program, {}, fault('pause', 1000, 9000))).lines).toEqual(['10']);
  });

  test('a clock jump moves Date but not performance.now', async () => {
    const { lines } = await simulateProgram(
      'const start = Date.now(); setTimeout(() => console.log(Date.now() - start, performance.now()), 2000)',
      {},
      fault('clock-jump', 1000, undefined, { offsetMs: 60_000 }),
    );
    expect(lines).toEqual(['62000 2000']);
  });
});

describe('isolation', () => {
  test('processes see neither each other nor the host, and leave the host unchanged', async () => {
    const before = { ...Object.getOwnPropertyDescriptors(globalThis), random: Math.random, cwd: process.cwd };
    const folder = writeProject({
      'main.mjs': `
        const name = process.argv[2];
        console.log(process.env);
        globalThis.owner = globalThis[Symbol.for('owner')] = name;
        globalThis.Headers = Math.random = () => name;
        setTimeout(() => console.log(owner, globalThis[Symbol.for('owner')], Headers(), Math.random()), 100);`,
    });
    const mains = { n1: ['main.mjs', { args: ['a'], env: { PORT: 80 } }], n2: ['main.mjs', { args: ['b'] }] } as const;
    const { lines } = await simulate(processScenario(folder, mains));
    expect(lines.toSorted()).toEqual(['a a a a', 'b b b b', "{ PORT: '80' }", '{}']);
    expect('owner' in globalThis || Symbol.for('owner') in globalThis).toBe(false);
    expect([Math.random, process.cwd, setTimeout]).toEqual([before.random, before.cwd, before.setTimeout.value]);
    expect(new Headers({ a: 'b' }).get('a')).toBe('b');
  });

  test('an actor on the same node can send to a process', async () => {
    const scenario = scenarioOf(`process.once('message', console.log); process.on('SIGHUP', console.log);`);
    const sender = actor(messages('sender', {}), {
      init: () => null,
      on: {},
      start(context) {
        context.send('n1/process', { type: 'signal', signal: 'SIGHUP' });
        context.send('n1/process', { type: 'message', value: 'hello' });
      },
    });
    const n1 = () => [...scenario.programs['n1']!('n1', null), { name: 'sender', definition: sender, params: null }];
    expect((await simulate({ ...scenario, programs: { n1 } })).lines).toEqual(['SIGHUP 1', 'hello']);
  });
});

describe('failures', () => {
  test.each([
    [
      '\nsetTimeout(() => { throw new TypeError("bad"); })',
      /^process-failed: n1: uncaught exception at \S+main.mjs:2: TypeError: bad$/,
    ],
    ['\nPromise.reject(new Error("lost"))', /^process-failed: n1: unhandled rejection at \S+main.mjs:2: Error: lost$/],
    ['\n\nprocess.exit(2)', /exited with code 2 at \S+main.mjs:3$/],
    ['\nawait new Promise(() => {})', /code 13: the await at \S+main.mjs:2 can never finish$/],
    ['import "./missing.js"', /Cannot find module .*missing.js/],
    ['\nlet let', /SyntaxError: \S+main.mjs:2: /],
    [
      'import { observe } from "orrery/process";\nobserve({ type: "x", at: new Date() })',
      /observe\(\) at \S+main.mjs:2 needs plain data: observation.at/,
    ],
  ])('%j fails the run', async (program, message) => {
    expect((await simulateProgram(program)).violation).toMatch(message);
  });

  test.each([
    ['child_process', 'spawn("true")', 'child_process.spawn()'],
    ['cluster', 'fork()', 'cluster.fork()'],
    ['dgram', 'createSocket("udp4")', 'dgram.createSocket()'],
  ])('%s is refused with the line, even if the error is caught', async (name, call, named) => {
    const { violation } = await simulateProgram(`import it from 'node:${name}';\ntry { new it.${call}; } catch {}`, {
      restart: true,
    });
    expect(violation).toContain(`process-unsupported: n1: ${named} cannot be simulated (`);
    expect(violation).toContain('main.mjs:2); ');
  });

  test('a real timer that gets past the simulated APIs is reported', async () => {
    const key = Symbol.for('real timer');
    Reflect.set(Math, key, setImmediate);
    const { violation } = await simulateProgram(`\nMath[Symbol.for('real timer')](() => {})`);
    Reflect.deleteProperty(Math, key);
    expect(violation).toMatch(/a call at \S+main.mjs:2 started a real asynchronous operation \(Immediate\)/);
  });

  test('restart starts a failed process again, but not one that fails while it loads', async () => {
    const crashing = `console.log('up'); setTimeout(() => process.exit(1), 25_000);`;
    expect(await simulateProgram(crashing, { restart: true })).toMatchObject({
      lines: ['up', 'up', 'up'],
      violation: undefined,
    });
    expect((await simulateProgram('throw new Error("typo")', { restart: true })).violation).toContain('typo');
  });

  test('runInline refuses to run where promises could not settle', async () => {
    await null;
    expect(() => runInline(scenarioOf(''), { seed: 1 }, { calendar: createCalendar() })).toThrow(
      'use `await runInlineAsync',
    );
  });

  test('nodeProcess rejects a relative path and a misspelt option', () => {
    expect(() => nodeProcess('./server.js')).toThrow("use new URL('./server.js', import.meta.url)");
    expect(() => nodeProcess('/server.js', { arg: [] } as never)).toThrow('did you mean "args"?');
  });
});

test('TypeScript runs, and its own lines are reported', async () => {
  const { lines, violation, result } = await simulateProgram({
    'main.ts': `import { Level, type Shape } from './level.js';
      interface Unused {
        shape: Shape;
      }
      console.log(Level.High, typeof __dirname);
      await new Promise<void>((resolve) => setTimeout(resolve, 5));
      throw new Error('typed');`,
    'level.ts': 'export enum Level { Low, High }; export type Shape = {};',
  });
  expect(lines).toEqual(['1 string']);
  expect(violation).toMatch(/main.ts:7: Error: typed$/);
  expect(result.narration!.at(-1)!.observation).toEqual({
    type: 'process-callback',
    cause: 'setTimeout(5)',
    lines: [
      {
        place: expect.stringMatching(/main.ts:6$/),
        source: expect.stringContaining('await'),
        resumes: true,
        continues: 1,
      },
      { place: expect.stringMatching(/main.ts:7$/), source: "throw new Error('typed');" },
    ],
  });
});
