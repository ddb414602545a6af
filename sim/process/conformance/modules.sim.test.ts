import { describe, expect, test } from 'vitest';
import { runBothWays } from './compare.fixture.js';

const PROGRAMS = {
  'every form of import and export': {
    'main.mjs': `#!/usr/bin/env node
      import first, { a, b as renamed, 'not a name' as odd, ns, starred } from './all.mjs'
      import * as all from './all.mjs'
      import named from './named.mjs';import Anonymous from './class.mjs';import value from './value.mjs'
      console.log(first(), a, renamed, odd, ns.starred, starred, Object.keys(all), all[Symbol.toStringTag]);
      console.log(named.name, new Anonymous().field, value, this, typeof require, import.meta.url.endsWith('/main.mjs'));
      console.log(import.meta.resolve('./x.mjs').endsWith('/x.mjs'), (await import('./all.mjs')) === all);`,
    'all.mjs': `
      export const { a, rest: [b] } = { a: 1, rest: [2] }
      const local = 3; export { local as 'not a name' }
      export * from './star.mjs'; export * as ns from './star.mjs'
      export /* a comment */ default function () { return 'anonymous'; }`,
    'star.mjs': `export const starred = 4; export default 'hidden';`,
    'named.mjs': `export default async function* named() {}`,
    'class.mjs': `export default class { field = 5 }\n[1].length`,
    'value.mjs': `export default (6, 7)`,
  },
  'live bindings': {
    'main.mjs': `
      import { count, bump, swap } from './middle.mjs';
      const shadow = (count) => count;
      console.log(count, bump(), count, swap(), { count }, shadow(9));`,
    'middle.mjs': `import { count } from './counter.mjs'; export { count }; export { bump, swap } from './counter.mjs';`,
    'counter.mjs': `export let count=0;count+=10;export const bump=()=>count++;export function swap(){[count]=[50];return count}`,
  },
  'an import cycle': {
    'main.mjs': `
      import { word } from './word.mjs';
      import { late, constant } from './other.mjs';
      export function hoisted() { return word; }
      export const initialised = 'initialised';
      console.log('main', late(), constant);`,
    'other.mjs': `
      import { hoisted, initialised } from './main.mjs';
      export const constant = hoisted();
      export const late = () => initialised;
      console.log('other');`,
    'word.mjs': `export const word = 'word';`,
  },
  'top-level await in a dependency': {
    'main.mjs': `import { slow } from './slow.mjs'; import './quick.mjs'; console.log('main', slow);`,
    'slow.mjs': `console.log('slow starts'); export const slow = await new Promise((done) => setTimeout(done, 1, 1));`,
    'quick.mjs': `console.log('quick');`,
  },
  'CommonJS, JSON and both directions of interoperation': {
    'main.mjs': `
      import whole, { named } from './common.cjs';
      import data from './data.json' with { type: 'json' };
      import { createRequire } from 'node:module';
      import { EventEmitter } from 'events';
      const require = createRequire(import.meta.url);
      console.log(whole.named, named, data, require('./common.cjs') === whole, await whole.dynamic());
      console.log(require('./detected.js').default, require('./detected.js').__esModule, require('events') === EventEmitter);
      delete require.cache[require.resolve('./common.cjs')];
      console.log(require('./common.cjs') === whole);`,
    'common.cjs': `
      'use strict'
      exports.named = this === module.exports;
      exports.dynamic = function () { 'use strict'
        return import('./detected.js').then((module) => module.default); };
      return;`,
    'detected.js': `export default 'detected';`,
    'data.json': '\uFEFF{ "a": 1 }',
  },
  'conditional exports of a package': {
    'main.cjs': `console.log(require('dual'), require.main === module); import('dual').then((m) => console.log(m.default));`,
    'node_modules/dual/package.json': `{ "exports": { "import": "./a.mjs", "require": "./b.cjs" }, "imports": { "#os": "./b.cjs" } }`,
    'node_modules/dual/a.mjs': `import b from '#os'; export default 'imported ' + b;`,
    'node_modules/dual/b.cjs': `module.exports = 'required';`,
  },
  'errors while loading': {
    'main.cjs': `
      (async () => {
        for (const name of ['./missing.js', 'missing', './waits.mjs', './broken.cjs']) {
          try { require(name); } catch (error) { console.log(name, error.code ?? error.name); }
        }
        for (const name of ['./missing.js', 'missing', './throws.mjs', './throws.mjs', './lacks.mjs', 'node:missing'])
          await import(name).catch((error) => console.log(name, error.code ?? error.name));
      })();`,
    'waits.mjs': 'await 1;',
    'broken.cjs': 'let let;',
    'throws.mjs': `console.log('once'); throw new RangeError();`,
    'lacks.mjs': `import { nothing } from './waits.mjs';`,
  },
  'the global object': `
    globalThis.added = 1;
    Object.defineProperty(globalThis, 'fixed', { value: 2, configurable: false });
    globalThis[Symbol.for('mark')] = 3;
    console.log(added, fixed, global.fixed, global[Symbol.for('mark')], global === globalThis, 'Map' in global);
    console.log(Object.prototype.toString.call(process), global.Object === Object, Object.keys(global).includes('added'));
    console.log(delete globalThis.added, typeof added);
    const date = new Date();
    class Later extends Date {}
    console.log(date instanceof Date, date.constructor === Date, new Later() instanceof Later, typeof Date(), new Date(0));`,
};

describe('modules load as on real Node', () => {
  test.each(Object.entries(PROGRAMS))('%s', async (_, program) => {
    const { real, simulated } = await runBothWays(program);
    expect(real.exit).toBe(0);
    expect(simulated).toEqual(real);
  });
});
