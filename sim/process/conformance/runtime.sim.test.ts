import { expect, test } from 'vitest';
import { runBothWays } from './compare.fixture.js';

const PRELUDE = `
  import fs from 'node:fs'; import Module, { createRequire } from 'node:module'; import vm from 'node:vm';
  const { log } = console, require = createRequire(import.meta.url);`;

const PROGRAMS = {
  'local time in zones with changing offsets': `
    const changes = { 'America/New_York': ['2024-03-10', '2024-11-03'], 'Australia/Lord_Howe': ['2024-04-06', '2024-10-05'],
      'Asia/Kathmandu': ['1985-12-31'], 'America/Sao_Paulo': ['2018-11-04'], UTC: ['1969-12-31'] };
    for (const [zone, days] of Object.entries(changes)) for (const day of days) {
      process.env.TZ = zone;
      for (let minutes = 0; minutes < 1800; minutes += 45) {
        const date = new Date(Date.parse(day) + minutes * 60_000), local = date.toISOString().slice(0, -5);
        log(String(date), date.getDay(), date.getHours(), date.getTimezoneOffset(), +new Date(local), Date.parse(local.replace('T', ' ')),
          +new Date(date.getFullYear(), date.getMonth(), date.getDate(), 0, minutes), new Date(date).setHours(2), new Date(date).setDate(40));
      }
      log(['Mar 5 2020', '2020-03-05', '3/5/2020 1:02 PM', '2020-03-05T01:02+03:00', '5 Mar 2020 10:00 EST', String(new Date(0)), 'no'].map(Date.parse).join());
      log(new Date(0).toLocaleString(), new Date(0).toLocaleTimeString('de'), Intl.DateTimeFormat().resolvedOptions().timeZone, String(new Date(NaN)), new Date(NaN).setFullYear(2000));
    }`,
  'the source of a function': `
    class Counter { total = 0; async add(list) { for (let i = 0; i < 2; i++) this.total += 8 /await list[i]; list.sum = this.total; return list; } }
    const functions = [Counter, (a) => (b) => a + b, async x => await x, function named() { 'use strict'; const url = import.meta.url; return import(url); }];
    log(functions.join('\\n'), String(Object.assign));
    log(await new (new Function('return ' + Counter)())().add([1, 2]), vm.runInNewContext(String(functions[1]))(1)(2));
    log(await new Function('name', 'return import(name)')('node:fs').then((found) => found.default === fs), (await eval('import("node:fs")')).default === fs);`,
  'hooks for require': `
    const calls = new Set();
    for (const [owner, name] of [[Module.prototype, 'require'], [Module, '_load'], [Module, '_resolveFilename']]) {
      const original = owner[name];
      owner[name] = function (request, ...rest) { calls.add(name + ' ' + request); return original.call(this, name === '_load' && request === 'alias' ? 'path' : request, ...rest); };
    }
    log(require('alias').sep, require('./package.json'));
    const load = require.extensions['.js'];
    require.extensions['.js'] = (module, file) => {
      module._compile = (code, name) => Module.prototype._compile.call(module, code + ';module.exports.marked = true', name);
      load(module, file);
    };
    log(require('ms')('1s'), require('ms').marked);
    require.cache[require.resolve('ms')].exports = 'replaced';
    log(require('ms'), calls);`,
  'the environment, the report and random devices': `
    process.env.A = 1;
    log(structuredClone(process.env).A, structuredClone({ list: [process.env] }).list[0].A, process.report.getReport().header.processId === process.pid);
    const bytes = Buffer.alloc(64);
    log(fs.readSync(fs.openSync('/dev/urandom'), bytes), new Set(bytes).size > 20, fs.readSync(fs.openSync('/dev/zero'), bytes), new Set(bytes));`,
  'the message of a failed assertion': `
    const assert = require('node:assert/strict'), ok = (...args) => log(args);
    try {
      ok(1); assert((1)); assert(await 1,);
      assert.ok(1 > 2);
    } catch ({ message }) { log(message); }`,
  domains: `
    const domain = require('node:domain'), { EventEmitter } = require('node:events');
    const fail = (message) => () => { throw new Error(message); };
    const works = [fail('now'), () => setTimeout(fail('timer'), 1), () => fs.readFile('none', () => process.nextTick(fail('tick'))),
      () => new EventEmitter().emit('error', new Error('emitted')), () => fs.readFile('none', domain.active.intercept(log)),
      () => domain.create().on('error', fail('from the inner handler')).run(fail('inner'))];
    for (const work of works) {
      const error = await new Promise((done) => setImmediate(() => domain.create().on('error', done).run(work)));
      log(error.message, error.domainThrown);
    }`,
};

test.each(Object.entries(PROGRAMS))('%s', async (_name, program) => {
  const { real, simulated } = await runBothWays(PRELUDE + program);
  expect(real.exit).toBe(0);
  expect(simulated).toEqual(real);
});
