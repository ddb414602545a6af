import { expect, test } from 'vitest';
import { simulateProgram } from '../simulate.fixture.js';

const PROJECT = {
  'package.json': '{ "imports": { "#models/*": "./models/*.js", "#bare/*": "./models/*" } }',
  'models/user.ts': `export const table: string = 'users';`,
  'models/index.ts': `export * from './user';`,
  'data.json': '{ "table": "users" }',
  'node_modules/tools/table.js': `const all = { table: 'users', default: 'users', __esModule: true }; module.exports = all;`,
  'node_modules/migrator/index.js': `require(require.resolve('ts-node/register')); exports.load = (path) => require(path);`,
  ...Object.fromEntries(
    ['ts-node/index.js', 'ts-node/register.js', 'tsx/api.mjs'].map((name) => [
      `node_modules/${name}`,
      `throw new Error('the real loader ran');`,
    ]),
  ),
};

test.each([
  ['main.mts', `import { table } from '#models/user';`],
  ['main.mts', `import { table } from '#bare/user';`],
  ['main.cts', `const { table } = require('#models/user');`],
  ['main.mts', `const { table } = await import(new URL('./models/user.js', import.meta.url).href);`],
  ['main.ts', `import { table } from 'tools/table';`],
  ['main.ts', `import table from 'tools/table.js';`],
  ['main.mts', `import { table } from './data.json';`],
  ['main.cjs', `require('ts-node').register({}); const { table } = require('./models/user');`],
  ['main.cjs', `const { table } = require('migrator').load(__dirname + '/models');`],
  ['main.mjs', `import { register } from 'tsx/api.mjs'; register(); const { table } = await import('./models/user');`],
  [
    'main.mjs',
    `import { tsImport } from 'tsx/api.mjs'; const { table } = await tsImport('./models/user.ts', import.meta.url);`,
  ],
  [
    'main.mjs',
    `import { register } from 'node:module'; register('ts-node-maintained/esm'); const { table } = await import('#models/user');`,
  ],
])('%s can use %s', async (main, text) => {
  const { lines, violation } = await simulateProgram({ [main]: `${text} console.log(table);`, ...PROJECT });
  expect([lines, violation]).toEqual([['users'], undefined]);
});

const NODE_NEXT = { module: 'NodeNext' };
const NAMED = `import { table } from 'tools/table.js';`;

test.each([
  ['main.mts', NODE_NEXT, NAMED, /no such export that Node can detect/],
  ['main.mts', { module: 'ES2022', moduleResolution: 'node' }, NAMED, /no such export/],
  ['main.mts', NODE_NEXT, `import * as all from 'tools/table.js'; const { table } = all;`, /^undefined$/],
  ['main.mts', NODE_NEXT, `import { Row } from 'tools/table.js'; import { table } from './data.json';`, /^users$/],
  ['main.mts', NODE_NEXT, `import { table } from './models';`, /^users$/],
  ['main.mts', { module: 'ESNext', moduleResolution: 'Bundler' }, NAMED, /^users$/],
  ['main.ts', NODE_NEXT, NAMED, /^users$/],
])('%s with %j links %s as its output would', async (main, compilerOptions, text, outcome) => {
  const files = { [main]: `${text} console.log(table);`, 'tsconfig.json': JSON.stringify({ compilerOptions }) };
  const { lines, violation } = await simulateProgram({ ...files, ...PROJECT });
  expect(violation ?? lines.join()).toMatch(outcome);
});

const BUNDLER = { module: 'ESNext', moduleResolution: 'Bundler' };
const DYNAMIC = `import('tools/plain.js').then(({ table }) => console.log(table)); const table = '';`;
const [TSX, TSC] = [{ start: 'tsx main.ts' }, { build: 'rm -rf dist && tsc -p .', start: 'node dist/main.js' }];

test.each([
  ['module', undefined, {}, NAMED, /no such export/],
  ['module', undefined, { start: 'bun main.ts' }, NAMED, /^users$/],
  ['module', BUNDLER, TSX, NAMED, /no such export/],
  ['module', BUNDLER, { ...TSX, build: 'vite build' }, NAMED, /no such export/],
  ['module', BUNDLER, TSC, NAMED, /no such export/],
  ['module', BUNDLER, { ...TSC, build: 'tsc && esbuild --bundle main.ts' }, NAMED, /^users$/],
  ['module', BUNDLER, TSX, `import { table } from './named.js';`, /no such export/],
  ['module', BUNDLER, TSX, `import { table } from './models';`, /^users$/],
  ['module', BUNDLER, TSC, `import { table } from './models/user.js';`, /^users$/],
  ['module', BUNDLER, TSC, `import { table } from './models/user';`, /Cannot find module.*start script/],
  ['module', BUNDLER, TSC, `const { table } = await import('./models');`, /Directory import/],
  ['module', BUNDLER, TSC, `import table from './data.json';`, /needs `with/],
  ['module', BUNDLER, TSC, `import all from './data.json' with { type: 'json' }; const { table } = all;`, /^users$/],
  ['module', BUNDLER, { ...TSC, build: 'tsc && tsc-alias' }, `import { table } from './models';`, /^users$/],
  ['module', BUNDLER, { ...TSC, start: 'node dist/other.js' }, `import { table } from './models';`, /^users$/],
  ['module', undefined, { start: 'node main.ts' }, `import table from 'tools/plain';`, /Cannot find module/],
  ['module', undefined, { start: 'node --import tsx main.ts' }, `import { table } from './models';`, /^users$/],
  ['module', NODE_NEXT, {}, DYNAMIC, /^undefined$/],
  ['module', NODE_NEXT, TSX, DYNAMIC.replace('plain', 'table'), /^users$/],
  ['module', NODE_NEXT, TSC, DYNAMIC.replace('plain', 'table'), /^undefined$/],
  ['module', BUNDLER, TSC, `import { table } from './data.json' with { type: 'json' };`, /no such export/],
  ['module', BUNDLER, TSX, `const table = (await import('tools/table.js')).default;`, /^users$/],
  ['commonjs', { module: 'CommonJS' }, TSC, `const table = (await import('tools/table.js')).default;`, /^users$/],
  ['module', NODE_NEXT, { ...TSC, dev: 'tsx watch main.ts' }, `import { table } from './models';`, /^users$/],
  ['commonjs', NODE_NEXT, {}, DYNAMIC, /^undefined$/],
  ['commonjs', { module: 'CommonJS' }, TSX, DYNAMIC, /^undefined$/],
  ['commonjs', { module: 'CommonJS' }, TSC, DYNAMIC, /^users$/],
])(
  'a %s project with %j and %j runs %s as its scripts would',
  async (type, compilerOptions, scripts, text, outcome) => {
    const { lines, violation } = await simulateProgram({
      'main.ts': `${text} console.log(table);`,
      ...PROJECT,
      'node_modules/tools/package.json': '{}',
      'named.js': `${NAMED} export { table };`,
      'node_modules/tools/plain.js': `const all = { table: 'users' }; module.exports = all;`,
      'package.json': JSON.stringify({ type, scripts }),
      ...(compilerOptions && { 'tsconfig.json': JSON.stringify({ compilerOptions }) }),
    });
    expect(violation ?? lines.join('')).toMatch(outcome);
  },
);

test.each([
  [{ seed: 'tsx seed.ts' }, false],
  [{ 'dev:seed': 'ts-node seeds/main.ts', test: 'tsx --test' }, false],
  [{ dev: 'tsx seed.ts && node dist/main.js' }, false],
  [{ dev: 'nodemon dist/main.js' }, false],
  [{ dev: 'nodemon' }, true],
  [{ 'start:dev': 'tsx wrapper.ts' }, true],
  [{ api: `nodemon --exec 'ts-node ./main'` }, true],
])('only a loader of the main module relaxes paths: %j', async (scripts, isRelaxed) => {
  const { lines, violation } = await simulateProgram({
    'main.ts': `import { table } from './models'; console.log(table);`,
    ...PROJECT,
    'package.json': JSON.stringify({ type: 'module', scripts: { ...TSC, ...scripts } }),
  });
  expect(violation ?? lines.join('')).toMatch(isRelaxed ? /^users$/ : /Directory import/);
});

test('a test file keeps what vitest allows', async () => {
  const main = `import { table } from 'tools/table.js'; import data from './data.json'; import './models';
    console.log(table, data.table, typeof __dirname);`;
  const { lines } = await simulateProgram(
    { 'main.mjs': main, ...PROJECT },
    { replaceModules: { vitest: 'node:assert' } },
  );
  expect(lines).toEqual(['users users string']);
});

test("a loader's command line is refused, because its substitute would run nothing", async () => {
  const { violation } = await simulateProgram({ 'node_modules/tsx/cli.mjs': '' });
  expect(violation).toMatch(/command line of tsx .* use your TypeScript file as the main module/);
});
