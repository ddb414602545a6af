import { join } from 'node:path';
import { expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';
import { explore } from '../../hunt/explore.js';
import { writeProject } from '../simulate.fixture.js';
import { serversScenario, type ServersDefinition } from './servers-scenario.js';

const FILES = {
  'api.cjs': `require('http').createServer((_, response) => response.end()).listen(80);`,
  'node_modules/feed/index.js': `exports.follow = (call) => setTimeout(() => call(), 50).unref();
    exports.close = () => {}; setInterval(() => require('assert').ok(true), 9000).unref();`,
  'same.cjs': `const { equal } = require('assert'); module.exports = (a, b) => equal(a, b);`,
  'index.mjs': `import { verify } from './helpers.ts'; export default () => verify(); export const close = () => {};
    export * from './helpers.ts'; export * as all from './helpers.ts'; export const hostname = () => verify();`,
  'helpers.ts': `import same from './same.cjs';
    export const verifyLater = () => setTimeout(() => verify(), 50).unref();
    export function verify(n: number = 2) { same(1, n); }
    export const verifier = (n: number) => () => verify(n), log = () => {}, close = () => verify();
    export class Probe { start() { setTimeout(() => this.check(), 50).unref(); } check() { verify(); } }`,
};

async function findingsOf(client: string, servers: ServersDefinition['servers'] = { api: './api.cjs' }, seeds = 1) {
  const folder = writeProject({
    ...FILES,
    'client.test.mjs': `import { simulateServers } from 'orrery/vitest'; import { expect, test } from 'vitest';
      simulateServers('test', { servers: {}, async client() { ${client} } });
      import { EventEmitter, on, once } from 'node:events'; import { setTimeout as sleep } from 'node:timers/promises';
      import * as helpers from './helpers.ts'; import { verify as check, log } from './helpers.ts'; import feed from 'feed';
      import checkAll, { all, close, verify as passedOn } from './index.mjs'; import { hostname } from 'node:os';
      const bus = new EventEmitter(), signal = AbortSignal.timeout(50);
      test('other', () => { bus.on('other', () => expect(1).toBe(2)); });`,
  });
  const place = { file: join(folder, 'client.test.mjs'), test: 'test', index: 0 };
  const scenario = serversScenario(place, { servers, faults: 'none', client() {} });
  const { failure, findings = [], warnings = [] } = await explore(scenario, { seeds });
  const failed = findings.filter(({ isFailure }) => isFailure).map(({ name }) => name);
  return { failure, failed, warnings };
}

async function outcomeOf(client: string, servers?: ServersDefinition['servers'], seeds?: number) {
  const { failure, failed, warnings } = await findingsOf(client, servers, seeds);
  expect(failed.join()).toMatch(
    warnings.some((text) => WARNING.test(text)) ? /^(client\.test\.mjs|helpers\.ts):\d/ : /^$/,
  );
  return failure ? JSON.stringify(failure) : warnings.filter((text) => text.includes('client at')).join();
}

const WARNING = /callbacks with an assertion never ran .*"client at \S*(client\.test\.mjs:2|helpers\.ts:\d)/;

test.each([
  'AbortSignal.timeout(50).onabort = () => expect(1).toBe(2)',
  `signal.addEventListener('abort', () => expect(1).toBe(2))`,
  `signal.addEventListener('abort', { handleEvent() { check(); } })`,
  'check(1); signal.onabort = check',
  'signal.onabort = helpers.verifier(2)',
  `bus.once('sold', check.bind(null, 2))`,
  `const handlers = { next: () => check() }; feed.follow(handlers)`,
  `bus.on('sold', check); bus.on('sold', log); bus.off('sold', log)`,
  `(async () => { for await (const [n] of on(bus, 'sold')) expect(n).toBe(2); })()`,
  `once(bus, 'sold').then(check)`,
  'feed.follow(() => expect(1).toBe(2))',
  'setTimeout(() => check(), 50).unref()',
  'setInterval(helpers.verify, 50).unref()',
  'helpers.verifyLater()',
  'setTimeout(check.bind(null, 2), 50).unref()',
  'const later = (n) => setTimeout(() => check(n), 5).unref(); later(1); await sleep(50); later(2)',
  'new helpers.Probe().start()',
  `const { verify: late } = await import('./helpers.ts'); setImmediate(() => late()).unref()`,
  'signal.onabort = () => checkAll()',
  'signal.onabort = () => passedOn()',
  'signal.onabort = () => all.verify()',
  'signal.onabort = helpers?.verify',
  'signal.onabort = bus.handler ?? (() => check())',
  'signal.onabort = bus ? () => check() : null',
  'const handlers = { next: () => check() }; feed.follow({ ...handlers })',
  'const open = () => new helpers.Probe(), probe = open(); signal.onabort = () => probe.check()',
  'switch (1) { case 1: const late = () => check(); signal.onabort = late; }',
])('a client is warned about the assertion in %s', async (client) => {
  expect(await outcomeOf(client)).toMatch(WARNING);
});

test('a client is warned about an imported assertion behind an await', async () => {
  const client = '(async () => { await sleep(50, 1, { ref: false }); check(); })()';
  expect(await outcomeOf(client)).toMatch(/^awaits that had not finished.*client\.test\.mjs:2/);
});

test.each([
  'signal.onabort = () => check(1); await sleep(100)',
  `bus.on('sold', check).emit('sold', 1); helpers.verifier(1)()`,
  `bus.on('sold', check); bus.off('sold', check)`,
  `bus.on('sold', () => log(feed.close(), helpers.log())); feed.follow((check) => check())`,
  `bus.on('sold', () => expect.unreachable()).on('error', check); sleep(1).then(log, check).catch(check)`,
  'clearTimeout(helpers.verifyLater()); setTimeout(log, 50).unref()',
  '[].forEach(check); for await (const n of [1]) check(n)',
  `const next = () => { check(1); bus.once('sold', next); }; bus.once('sold', next).emit('sold')`,
  'new (class { constructor() { this.unused = () => check(); } })()',
  'expect.extend({ toBeSold() { check(); } }); log(new helpers.Probe(), helpers)',
  'const { verify } = { verify: 1 }, row = await log() ?? {}; log(verify, row.check, row.verify)',
  'signal.onabort = () => close()',
  'signal.onabort = () => hostname()',
  'const open = async () => { const one = new EventEmitter(); return one; }, one = await open(); signal.onabort = () => one.start()',
  'const handlers = { next() { check(1); log(handlers); } }; handlers.next()',
])('a client is not warned about %s', async (client) => {
  expect(await outcomeOf(client)).toBe('');
});

test('a callback that runs in some seeds gets no warning', async () => {
  expect(await outcomeOf(`bus.on('sold', check); if (Math.random() < 0.5) bus.emit('sold', 1)`, undefined, 8)).toBe('');
});

test.skipIf(!hasDatabases).each([
  [
    `const db = new (await import('ioredis')).default({ host: 'db' }); await db.subscribe('a'); db.on('message', check)`,
    redis,
  ],
  [`await (await import('postgres')).default('postgres://postgres@db').listen('a', () => check())`, postgres],
])('a client is warned about the idle subscription in %s', async (client, database) => {
  expect(await outcomeOf(client, { db: database() })).toMatch(WARNING);
});

test('a client that sends nothing and runs none of its assertions fails', async () => {
  expect((await findingsOf('for (const each of []) expect(each).toBe(1)')).failed).toEqual(['client at expect()']);
  expect((await findingsOf("if (!(await fetch('http://api')).ok) expect(1).toBe(2)")).failed).toEqual([]);
});
