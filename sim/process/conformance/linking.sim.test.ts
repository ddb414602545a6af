import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import { runBothWays } from './compare.fixture.js';

const LIBRARY = {
  'hidden.cjs': `const tools = { double: 2 }; module.exports = tools;`,
  'plain.cjs': `exports.seen = 1; exports['un' + 'seen'] = 2; if (false) exports.never = 3;`,
  'forward.cjs': `module.exports = require('./plain.cjs');`,
  'star.mjs': `export * from './plain.cjs';`,
  'loud.mjs': `console.log('evaluated');`,
  'data.json': '{ "a": 1 }',
  'code.txt': '1',
  'typed/package.json': '{ "type": "commonjs" }',
  'typed/index.js': 'export default 1;',
  'one.mjs': 'export let one = 1;',
  'barrel.mjs': `export * from './early.mjs'; export * from './late.mjs';`,
  'early.mjs': `import { late } from './barrel.mjs'; export const early = [late];`,
  'late.mjs': `export const late = 1;`,
  'ring.mjs': `import './ring.cjs';`,
  'ring.cjs': `require('./ring.mjs');`,
};

const MODULES = [
  `import './loud.mjs'; import { double } from './hidden.cjs';`,
  `import './loud.mjs'; import './missing.mjs';`,
  `export { unseen } from './plain.cjs';`,
  `import { unseen } from './star.mjs';`,
  `import { seen, never } from './forward.cjs'; console.log(seen, never);`,
  `import * as all from './plain.cjs'; console.log(Object.keys(all), all.unseen);`,
  `console.log((await import('./hidden.cjs')).double);`,
  `import data from './data.json';`,
  `await import('./data.json');`,
  `console.log({ ...(await import('./data.json', { with: { type: 'json' } })) });`,
  `import { a } from './data.json' with { type: 'json' };`,
  `import data from './data.json' assert { type: 'json' }; console.log(data);`,
  `import './one.mjs' with { type: 'json' };`,
  `import './one.mjs' with { type: 'css' };`,
  `import './code.txt';`,
  `import './one';`,
  `import './typed';`,
  `import './typed/index.js';`,
  `import { on } from 'node:process';`,
  'console.log(`${__dirname}/views`);',
  `require('node:fs');`,
  `import { one } from './one.mjs'; one = 2;`,
  `import { one } from './one.mjs'; console.log(((one) => ++one)(5));`,
  `import './barrel.mjs';`,
  `import './ring.mjs';`,
  `import { createRequire } from 'node:module'; createRequire('./one.mjs');`,
  `import { createRequire } from 'node:module'; createRequire(import.meta.url)('');`,
];

/** Imports each file in one program, and compares the outcomes. */
async function compare(entries: readonly string[], files: Record<string, string>): Promise<readonly string[]> {
  const main = `for (const name of ${JSON.stringify(entries)})
    console.log(name, await import('./' + name).then(() => 'ok', (error) => error.code ?? error.name));`;
  const { real, simulated } = await runBothWays({
    'main.mjs': main,
    ...files,
  });
  expect(real.exit).toBe(0);
  expect(simulated).toEqual(real);
  return real.lines;
}

test('a module fails to load exactly where it does on Node', async () => {
  const files = Object.fromEntries(MODULES.map((text, index) => [`m${index}.mjs`, text]));
  await compare(Object.keys(files), { ...files, ...LIBRARY });
});

test('random graphs of imports and re-exports link and evaluate as on Node', async () => {
  const from = fc.constantFrom(...['0.mjs', '1.mjs', '2.mjs', '3.cjs'].map((name) => `from './${name}';`));
  const statement = (text: string, after = '') => from.map((source) => `${text} ${source}${after}`);
  const module = (declaration: string) =>
    fc
      .tuple(
        fc.array(statement('export *'), { maxLength: 2 }),
        fc.oneof(fc.constant(''), statement('import { a as b }', 'console.log(typeof b);')),
        fc.oneof(
          fc.constant(''),
          fc.constant('export const a = 1;'),
          fc.constant(declaration),
          statement('export { a }'),
        ),
      )
      .map((parts) => parts.flat().join(' '));
  // Only the first module exports a function. In the simulator, a function does not exist before its module starts.
  const [first, other] = [module('export function a() {}'), module('export var a = true;')];
  const graphs = await fc.sample(fc.tuple(first, other, other), { numRuns: sized(40, 600), seed: 1 });
  const files = graphs.flatMap((texts, graph) => [
    ...texts.map((text, index) => [`${graph}/${index}.mjs`, text]),
    [`${graph}/3.cjs`, `exports.a = 'a';`],
  ]);
  const lines = await compare(
    graphs.map((_, graph) => `${graph}/0.mjs`),
    Object.fromEntries(files),
  );
  for (const outcome of ['ok', 'SyntaxError', 'ReferenceError']) expect(lines.join()).toContain(outcome);
});
