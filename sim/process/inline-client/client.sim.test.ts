import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';
import { explore } from '../../hunt/explore.js';
import type { RunSpec } from '../../scenario.js';
import { simulate, writeProject } from '../simulate.fixture.js';
import { diffLines } from './assertion-diff.js';
import { serversScenario, type ServersDefinition } from './servers-scenario.js';

// Tests declare `[verify]` in an array so that the instrumentation cannot tell that a call of it asserts.
const PING = `const ping = async (path) => { if (!(await fetch('http://api/' + path)).ok) throw new Error('down'); };`;

function scenarioOf(client: string, suite = 'describe', index = 0, options: Partial<ServersDefinition> = {}) {
  const folder = writeProject({
    'api.cjs': `require('http').createServer(({ url, socket }, response) =>
      url === '/reset' ? socket.resetAndDestroy() : setTimeout(() => response.end(), url.slice(1))).listen(80);`,
    'node_modules/later/index.js': 'exports.later = (call, ms) => setTimeout(() => call(), ms);',
    'client.test.mjs': `import { simulateServers } from 'orrery/vitest'; import { describe, expect } from 'vitest';
      import { exit } from 'node:process'; import { setTimeout as sleep } from 'node:timers/promises';
      ${suite}('suite', (row) => simulateServers('test', { servers: {}, async client() { ${client} } }));`,
  });
  const place = { file: join(folder, 'client.test.mjs'), test: 'test', index };
  return serversScenario(place, { servers: { api: './api.cjs' }, faults: 'none', client() {}, ...options });
}

function run(
  client: string,
  suite = 'describe',
  index = 0,
  { plan, narrate = false, ...options }: Partial<RunSpec & ServersDefinition & { narrate: boolean }> = {},
) {
  return simulate(
    scenarioOf(client, suite, index, options),
    { seed: 1, plan },
    { trackUsage: true, narrate, keepTrace: false },
  );
}

test.each([
  ['expect(sleep(50, 1)).resolves.toBe(2)', /client\.test\.mjs:3: AssertionError: expected 1 to be 2/],
  ['expect(sleep(50, 1)).rejects.toThrow()', /instead of rejecting/],
  ['expect(new Promise(() => {})).resolves.toBe(1)', /can never finish/],
  ['[1].forEach(async (one) => expect(await one).toBe(2))', /expected 1 to be 2/],
  ['process.exit(0)', /client\.test\.mjs:3: .*before its function returned/],
  ['try { exit(); } catch {}', /before its function returned/],
  ['setTimeout(() => process.exit(), 5); await sleep(50)', /before its function returned/],
  ['process.exitCode = 0; await new Promise(() => {})', /exited with code 1/],
  [`process.on('uncaughtException', () => {}); expect(1).toBe(2)`, /expected 1 to be 2/],
  ['expect(1).toBeOneOf([2, 3])', /to be one of/],
  ['expect(1 === 2)', /without a matcher/],
  ['expect.unreachable()', /not to be reached/],
  ['expect(1).toMatchInlineSnapshot()', /toMatchInlineSnapshot\(\) is not available/],
])('a client fails with %s', async (client, message) => {
  expect((await run(client)).violation).toMatch(message);
});

test('a client has every matcher of vitest, and may leave true assertions and timers behind', async () => {
  const names = Object.getOwnPropertyNames(Object.getPrototypeOf(expect(1))).filter((name) => /^to[A-Z]/.test(name));
  expect(names).toContain('toSatisfy');
  const { violation, result } =
    await run(`expect(${JSON.stringify(names)}.filter((name) => !expect(1)[name])).toEqual([]);
    expect([1, 2]).toEqual([expect.toBeOneOf([1]), expect.not.toSatisfy((n) => n > 2)]);
    await expect(sleep(5, 1)).resolves.toBe(2).catch(() => {});
    expect.addEqualityTesters([(a, b) => (a === 'one' && b === 1) || undefined]);
    expect(sleep(50, 'one')).resolves.toEqual(1);
    setTimeout(() => {}, 1000);`);
  expect(violation).toBeUndefined();
  expect(result.usage.join()).not.toContain('abandoned-await');
});

test.each([
  ['describe.each`\n a | b\n ${1} | ${2}\n ${3} | ${[4]}\n`', { a: 3, b: [4] }],
  ['describe.for`\n a\n ${1}\n ${2}\n`', { a: 2 }],
  ['describe.each([1, [2, 3]])', [2, 3]],
  ['describe.each([[1], [2, 3]])', 2],
])('a client gets its row of %j', async (suite, row) => {
  expect((await run(`expect(row).toEqual(${JSON.stringify(row)})`, suite, 1)).violation).toBeUndefined();
});

test('a failed assertion has a diff of limited length', async () => {
  const small = await run(
    'expect({ id: 7, a: { b: { c: 1 } } }).toEqual({ id: expect.any(Number), a: { b: { c: 2 } } })',
    'describe',
    0,
    { narrate: true },
  );
  const changed = diffLines(small.result).filter((line) => /^[-+]/.test(line));
  expect(changed).toEqual(['- Expected', '+ Received', '-       "c": 2,', '+       "c": 1,']);
  const large = await run('expect(Array(1000).fill(1)).toEqual([2])', 'describe', 0, { narrate: true });
  expect(diffLines(large.result).at(-1)).toMatch(/^and 8\d\d more lines/);
});

test.each([
  '[1].forEach(async (one) => expect(await sleep(50, one)).toBe(2))',
  'if (sleep) (sleep(50, 1)).then((one) => expect(one).toBe(2)).finally(() => {}); else;',
  `void fetch('http://api/25000').then(() => expect(1).toBeOneOf([2]))`,
  `const [verify] = [() => expect(1).toBe(2)]; [1].map(() => fetch('http://api').then(verify))`,
  `(await import('node:http')).get('http://api', () => expect(1).toBe(2))`,
  'setTimeout(() => setTimeout(() => expect(1).toBe(2), 900_000), 60_000)',
  `(async () => { for (let i = 0; i < 500; i++) await sleep(50); throw new Error('never ready'); })()`,
  `process.on('unhandledRejection', () => {}); sleep(5).then(() => expect(1).toBe(2))`,
  'setInterval(() => {}, 1); sleep(500).then(() => expect(sleep(5, 1)).resolves.toBe(2))',
  '(async () => { for (let i = 0; i < 2500; i++) await sleep(1000); expect(1).toBe(2); })()',
  'const [verify] = [() => expect(1).toBe(2)]; (async () => { let n = 2500; while (n--) await sleep(1); verify(); })()',
  'let n = 0; setInterval(() => expect(1).toBe(++n < 2500 ? 1 : 2), 1)',
  `setTimeout(() => { throw new Error('never ready'); }, 5000)`,
  `setInterval(() => { throw 'never ready'; }, 60_000)`,
  `(await import('node:http')).get('http://api/25000', () => { throw Object.assign(new Error('never ready'), { code: 7 }); })`,
  `setTimeout(() => JSON.parse('never ready'))`,
  'setInterval(() => {}, 1); sleep(7000).then(() => expect(1).toBe(2))',
  'setInterval(() => {}, 1); setTimeout(() => expect(1).toBe(2), 500)',
  `setInterval(() => {}, 1); (await import('node:http')).get('http://api/500', () => expect(1).toBe(2))`,
  `const [verify] = [() => expect(1).toBe(2)]; setInterval(() => {}, 1); fetch('http://api/500').then(verify)`,
  'const [verify] = [() => expect(1).toBe(2)], step = (n) => (n ? setImmediate(step, n - 1) : verify()); step(6000)',
])('an assertion that was not awaited fails the seed: %s', async (source) => {
  expect((await run(source)).violation).toMatch(/^process-failed: .*(expected 1 to be 2|be one of|never ready)/);
});

test.each([
  `(async () => { for (;;) await fetch('http://api/100'); })()`,
  '(async () => { for (;;) await sleep(60_000); })()',
  `(await import('node:net')).connect(80, 'api').on('data', () => {}); setInterval(() => {}, 1)`,
  'const [verify] = [() => expect(1).toBe(2)]; let n = 0; setInterval(() => ++n > 1e6 && verify(), 1)',
  '(async () => { for (;;) expect(await sleep(1000, 1)).toBe(1); })()',
  `${PING} let stop; (async () => { while (true) { if (stop) break; await ping(1); await sleep(1000); } })()`,
  'setTimeout(() => expect(1).toBe(2), 50).unref()',
  'setImmediate(() => expect(1).toBe(2)).unref()',
  'function verify() { expect(1).toBe(2); } setInterval(() => verify(), 50).unref()',
  'const verify = () => expect(1).toBe(2); sleep(50, 1, { ref: false }).then(verify)',
  `const { later } = await import('later'), poll = () => [later(poll, 1)]; poll()`,
  'setInterval(() => {}, 1); setTimeout(() => {}, 60_000)',
  'setTimeout(() => expect(1).toBe(2), 50); setTimeout(() => process.exit(), 5)',
])('a client passes with a warning if it leaves %s', async (source) => {
  for (const options of [{}, { healMs: 100 }]) {
    const { violation, result } = await run(source, 'describe', 0, options);
    expect(violation).toBeUndefined();
    expect(result.usage.join()).toMatch(/abandoned-await\tclient at [^,]*client\.test\.mjs:3/);
    expect(result.steps).toBeLessThan(1500);
  }
});

test.each([
  `setInterval(() => fetch('http://api/reset'), 1000)`,
  `(async () => { await fetch('http://api/reset'); })()`,
  `(await import('node:http')).get('http://api/reset')`,
])('the error in %s passes the seed, and is reported to the hunt', async (source) => {
  for (const options of [{}, { healMs: 100 }]) {
    const { violation, result } = await run(source, 'describe', 0, options);
    expect(violation).toBeUndefined();
    expect(result.usage.join()).toMatch(/unawaited-error\tclient at [^,]*client\.test\.mjs:3/);
  }
});

test('a hunt names each line whose unawaited work threw, with the first seed', async () => {
  const client = `const { get } = await import('node:http'); setTimeout(() => get('http://api/reset'), 50);
    fetch('http://api/reset');
    (async () => { await sleep(500); await fetch('http://api/reset'); })();
    setInterval(() => {}, 20)`;
  const { findings = [] } = await explore(scenarioOf(client), { seeds: { first: 9, last: 10 } });
  expect(findings.filter(({ isFailure }) => isFailure)).toMatchObject(
    [3, 4, 5].map((line) => ({ name: `client.test.mjs:${line}`, subject: expect.stringMatching(/" in seed 9$/) })),
  );
});

test.each([
  `await fetch('http://api')`,
  `const { get } = await import('node:http'); await new Promise((done) => get('http://api', (response) => done(response.resume())))`,
  `await fetch('http://api/100', { signal: AbortSignal.timeout(50) }).catch(() => {})`,
  `const poller = setInterval(() => fetch('http://api/100'), 50); await sleep(500); clearInterval(poller)`,
  `let timer; const poll = () => { fetch('http://api/100'); timer = setTimeout(poll, 50); }; poll(); await sleep(500); clearTimeout(timer)`,
  `let stop; (async () => { while (!stop) await fetch('http://api/100'); })(); await sleep(500); stop = true`,
  'setInterval(() => {}, 1000).unref()',
  `setTimeout(() => { throw new Error('too slow'); }, 1000).unref()`,
  'clearTimeout(setTimeout(() => expect(1).toBe(2), 5).unref()); setImmediate(() => expect(1).toBe(1))',
  'setInterval(() => expect(1).toBe(1), 5).unref(); await sleep(50)',
  'const done = () => expect(1).toBe(1); done(); new Promise((done) => setTimeout(() => done(), 5).unref())',
  `await Promise.race([sleep(5), sleep(5000).then(() => { throw new Error('too slow'); })])`,
  `process.on('uncaughtException', () => {}); setTimeout(() => { throw new Error('handled'); })`,
  `sleep(5).then(() => expect(1).toBe(1)).then(() => process.exit())`,
])('a client passes without a warning after %s', async (source) => {
  const { violation, result } = await run(source);
  expect(violation).toBeUndefined();
  expect(result.usage.join()).not.toMatch(/abandoned-await|unawaited-error|idle-callback|on client/);
});

test.each([
  `fetch('http://api/100')`,
  `(await import('node:http')).get('http://api', (response) => response.resume())`,
  `let sold = 0; [1, 2].forEach(async () => { await sleep(5); await fetch('http://api'); sold++; }); expect(sold).toBeLessThan(2)`,
])('a client is warned that it did not await the request in %s', async (source) => {
  const { violation, result } = await run(source);
  expect(violation).toBeUndefined();
  expect(result.usage.join()).toMatch(/client\.test\.mjs:3 \(the client returned before this request/);
});

test('an assertion that busy work keeps out of reach fails the seed', async () => {
  const { violation } = await run(
    'for (let i = 0; i < 9; i++) setInterval(() => {}, 1); sleep(20_000).then(() => expect(1).toBe(2))',
  );
  expect(violation).toMatch(/client\.test\.mjs:3 is still pending 50000 callbacks later/);
});

test('an assertion that is too far away fails the seed', async () => {
  const { violation } = await run(
    '(async () => { for (let i = 0; i < 1e9; i++) await sleep(1); expect(1).toBe(2); })()',
  );
  expect(violation).toMatch(/client\.test\.mjs:3 is still pending/);
});

test.each([{ faults: [] }, { faults: [], processes: {} }, { faults: [], processes: { version: 2 as const } }])(
  'the hand-written plan %j skips no assertion',
  async (plan) => {
    const { violation, result } = await run('setTimeout(() => expect(1).toBe(2), 5)', 'describe', 0, { plan });
    expect(violation).toContain('expected 1 to be 2');
    expect(result.plan.processes).toEqual(plan.processes ?? {});
  },
);

test('a hand-written plan can aim at an activity without a processes field', async () => {
  const at = { on: 'socket:response', node: 'api', occurrence: 1 };
  const plan = {
    faults: [{ name: 'lost', fault: 'reset', at, target: { kind: 'observer' }, forMs: 1, params: {} }],
  } as const;
  expect((await run(`await fetch('http://api')`, 'describe', 0, { plan })).violation).toContain('fetch failed');
});

test.skipIf(!hasDatabases).each([
  ['', false],
  ['await pool.connect()', false],
  [
    `await (await import('knex')).default({ client: 'pg', connection: 'postgres://postgres@db' }).raw('select 1')`,
    false,
  ],
  [`await (await import('postgres')).default('postgres://postgres@db').unsafe('select 1')`, false],
  [`(await import('later')).later(verify, 60_000)`, true],
  ['setTimeout(verify, 60_000)', true],
  [
    `const sql = (await import('postgres')).default('postgres://postgres@db', { max: 1 });
    const nap = (s) => sql\`select pg_sleep(\${s})\`.execute(); await nap(0); nap(0); nap(60).then(verify)`,
    true,
  ],
  ['sleep(60_000).then(verify)', true],
  ['new Promise((resolve) => setTimeout(resolve, 60_000)).then(verify)', true],
  [`fetch('http://api/60000').then(verify)`, true],
  [`pool.query('select pg_sleep(60)', verify)`, true],
])('an open pool followed by %j gets a warning: %s', async (source, warns) => {
  const client = `const pool = new (await import('pg')).default.Pool({ host: 'db', user: 'postgres' });
    const [verify] = [() => expect(1).toBe(2)]; await Promise.all([1, 2].map(() => pool.query('select 1'))); ${source}`;
  const servers = { api: './api.cjs', db: postgres() };
  const { violation, result } = await run(client, 'describe', 0, { servers, healMs: 1000 });
  expect([violation, result.usage.join().includes('abandoned-await')]).toEqual([undefined, warns]);
});

test.skipIf(!hasDatabases).each([
  [`await db.pipeline().rpush('q', 1).blpop('q', 0).exec()`, false],
  [`db.pipeline().get('a').blpop('q', 0).exec(() => expect(1).toBe(2))`, true],
])('the pipeline in %s gets a warning: %s', async (source, warns) => {
  const client = `const db = new (await import('ioredis')).default({ host: 'db' }); await db.ping(); ${source}`;
  const { violation, result } = await run(client, 'describe', 0, { servers: { db: redis() }, healMs: 1000 });
  expect([violation, result.usage.join().includes('abandoned-await')]).toEqual([undefined, warns]);
});

test.each([
  ['new Promise(() => {})', {}],
  ['sleep(60_000)', { healMs: 100 }],
])('an assertion behind %s that never runs with %j is reported', async (promise, options) => {
  const { result, violation } = await run(`(async () => expect(await ${promise}).toBe(2))()`, 'describe', 0, options);
  expect(violation).toBeUndefined();
  expect(result.usage).toContainEqual(expect.stringMatching(/^idle-callback\tclient at .*client\.test\.mjs:3/));
});

test.each([
  '(async () => { for (;;) expect(await sleep(1000, 1)).toBe(1); })()',
  '(async () => { await new Promise(() => {}); expect.unreachable(); })()',
])('the open work in %s hides no assertion', async (source) => {
  expect((await run(source)).result.usage.join()).not.toContain('idle-callback');
});

test.each(['http://api', 'http://api:81'])(
  'an unawaited helper fails if %s keeps it from its assertion',
  async (url) => {
    const { violation } = await run(`(async () => expect(await (await fetch('${url}')).json()).toBe(1))()`);
    expect(violation).toMatch(/JSON|fetch failed/);
  },
);

test.each([
  `(async () => { for (;;) if (!(await fetch('http://api/reset')).ok) throw new Error('down'); })()`,
  `${PING} setInterval(() => ping('reset'), 1000)`,
  `${PING} let stop; (async () => { while (!stop) await ping('reset'); })()`,
  `${PING} const beat = async () => { await ping('reset'); setTimeout(beat, 1000); }; beat()`,
  `(async () => { const expected = await fetch('http://api/reset'); /* assert(it) */ console.log('expect', expected); })()`,
])('periodic or unchecked work may lose its connection: %s', async (source) => {
  expect((await run(source)).violation).toBeUndefined();
});

test.each([
  `['reset', 900].forEach(async (path) => expect((await fetch('http://api/' + path)).ok).toBe(true))`,
  `const check = async (path) => expect((await fetch('http://api/' + path)).ok).toBe(true); check('reset').finally(() => void check(9))`,
  `const assertOk = () => {}; fetch('http://api/reset').then(assertOk)`,
  `(async () => { if (await (await fetch('http://api')).json()) throw new Error('wrong'); })()`,
  `fetch('http://api/reset').then(({ ok }) => { if (!ok) throw new Error('down'); })`,
  `${PING} setInterval(() => ping(1), 100); (async () => { await ping(500); await ping('reset'); })()`,
  `${PING} (async () => { for (;;) if (await ping('reset')) return; })()`,
])('leftover work fails if it skips a check: %s', async (source) => {
  expect((await run(source)).violation).toMatch(/JSON|fetch failed/);
});
