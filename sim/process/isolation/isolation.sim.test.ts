import { EventEmitter } from 'node:events';
import { expect, test, vi } from 'vitest';
import { areCollected, processScenario, simulate, simulateProgram, writeProject } from '../simulate.fixture.js';

/** A change, and an expression that is true once it has been made. */
const CHANGES = [
  ['BigInt.prototype.toJSON = () => 1', `'toJSON' in BigInt.prototype`],
  ['Math.trunc = () => 7', 'Math.trunc(1) === 7'],
  [`Object.defineProperty(Reflect, Symbol.for('list'), { value: [] })`, `Symbol.for('list') in Reflect`],
  ['Object.defineProperties(Array.prototype, { last: { get: () => 1 } })', '[].last === 1'],
  ['Object.assign(Error.prototype, { extra: 1 })', 'new TypeError().extra === 1'],
  [`String.prototype.__defineGetter__('red', () => 1)`, `''.red === 1`],
  ['undeclared = 1', `typeof undeclared === 'number'`],
  ['URL = 1', 'URL === 1'],
  ['Error.stackTraceLimit = 3', 'Error.stackTraceLimit === 3'],
  [`require('events').defaultMaxListeners = 3`, `require('events').defaultMaxListeners === 3`],
  [`require('stream').setDefaultHighWaterMark(true, 3)`, `require('stream').getDefaultHighWaterMark(true) === 3`],
];
/** In a package, these are found only while it loads. */
const INDIRECT_CHANGES = [
  ['for (const type of [Map, Set]) type.prototype.extra = 1', 'new Set().extra === 1'],
  ['delete require("util").types.isWeakSet', '!require("util").types.isWeakSet'],
  [`require('util').inspect.defaultOptions.depth = 9`, `require('util').inspect.defaultOptions.depth === 9`],
  [`require('net').Socket.prototype.extra = 1`, `'extra' in require('net').Socket.prototype`],
  [`require('fs').Stats.prototype.extra = 1`, `'extra' in require('fs').Stats.prototype`],
  ['Buffer.prototype.extra = 1', 'Buffer.alloc(1).extra === 1'],
];

test.each([
  ['the program as it starts', 'change.cjs', false],
  ['the program later', 'change.cjs', true],
  ['a package as it loads', 'node_modules/change/index.js', false],
  ['a package later', 'node_modules/change/index.js', true],
])('built-in objects that are changed by %s stay unchanged for others', async (_name, file, isLate) => {
  const changes = isLate && file.startsWith('node_modules') ? CHANGES : [...CHANGES, ...INDIRECT_CHANGES];
  const statements = `${changes.map(([change]) => change).join(';')}; Object.freeze(Object.prototype)`;
  const report = (delayMs: number) =>
    `setTimeout(() => console.log([${changes.map(([, check]) => check).join()}].join()), ${delayMs})`;
  const folder = writeProject({
    [file]: isLate ? `setTimeout(() => { ${statements} }, 10)` : statements,
    'changer.cjs': `require('./${file}'); ${report(1000)}`,
    'other.cjs': report(2000),
  });
  const describeHost = () => [
    ...[Object, Math, Error, Reflect, Array.prototype, Set.prototype]
      .map(Object.getOwnPropertyDescriptors)
      .map(Object.entries),
    ...[URL, 'undeclared' in globalThis, EventEmitter.defaultMaxListeners, Object.isFrozen(Object.prototype)],
  ];
  const before = describeHost();
  const { lines, violation } = await simulate(processScenario(folder, { n1: 'changer.cjs', n2: 'other.cjs' }));
  expect(violation).toBeUndefined();
  expect(lines).toEqual([true, false].map((isSeen) => changes.map(() => isSeen).join()));
  expect(describeHost()).toEqual(before);
});

test('a change that has no known owner does not outlive the run', async () => {
  const { lines } = await simulateProgram({
    'main.cjs': `require('late')(Set); setTimeout(() => console.log(Set.extra), 1000)`,
    'node_modules/late/index.js': 'module.exports = (type) => setTimeout(() => (type.extra = 1), 1)',
  });
  expect([lines, 'extra' in Set]).toEqual([['1'], false]);
});

test('a heap is released although it has registered itself on a built-in object and has a worker', async () => {
  const heaps: WeakRef<object>[] = [];
  const Ref = WeakRef;
  vi.stubGlobal('remember', (value: object) => heaps.push(new Ref(value)));
  const program = `import { Worker } from 'node:worker_threads';
    Object.defineProperty(Reflect, 'providers', { value: [] }); remember(Reflect.providers);
    new Worker('setInterval(remember, 50_000, process); remember(process)', { eval: true, workerData: new SharedArrayBuffer(4) });`;
  await simulateProgram(program).finally(() => vi.unstubAllGlobals());
  await simulateProgram('');
  await expect.poll(() => areCollected(heaps.slice(0, 2))).toEqual([true, true]);
});

test("Express's error page gives the same run in another folder", async () => {
  const main = `import express from 'express'; import fs from 'node:fs'; import http from 'node:http';
    express().get('/', () => fs.readFileSync(import.meta.dirname + '/missing')).listen(80).unref();
    http.get('http://localhost', (response) => response.pipe(process.stdout));`;
  const first = await simulateProgram(main);
  const second = await simulateProgram({ 'much/deeper/main.mjs': main, 'much/deeper/package.json': '{}' });
  expect(first.lines.join()).toMatch(/ENOENT.*main\.mjs:2.*node_modules\/router/);
  expect(second.result.fingerprint).toBe(first.result.fingerprint);
});

test("arguments, time zone and language come from the process's options, and not from the host", async () => {
  const program = `import { parseArgs } from 'node:util';
    console.log(parseArgs({ allowPositionals: true }).positionals, new Date(0).getHours(), (0.5).toLocaleString(), new Intl.NumberFormat().format(0.5))`;
  vi.stubEnv('TZ', 'America/Chicago');
  const plain = await simulateProgram(program).finally(() => vi.unstubAllEnvs());
  const given = await simulateProgram(program, { args: ['a'], env: { TZ: 'Asia/Tokyo', LANG: 'de_DE.UTF-8' } });
  expect([...plain.lines, ...given.lines]).toEqual(['[] 0 0.5 0.5', "[ 'a' ] 9 0,5 0,5"]);
  expect((await simulateProgram('', { env: { TZ: 'Mars' } })).violation).toContain('TZ=Mars cannot be simulated');
});

test('navigator describes the simulated machine, and refuses locks', async () => {
  const program = `import os from 'node:os';
    console.log(navigator.hardwareConcurrency === os.availableParallelism(), navigator.language);
    await navigator.locks.request('a', () => {});`;
  const { lines, violation } = await simulateProgram(program, { env: { LANG: 'de_DE.UTF-8' } });
  expect(lines).toEqual(['true de-DE']);
  expect(violation).toContain('navigator.locks.request()');
});
