import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { nodeProcess } from '../node-process.js';
import type * as Fixture from '../simulate.fixture.js';

// A test file with `vi.mock` gets the sources instead of the build, but processes need the build.
const fixture = new URL('../../../dist/sim/process/simulate.fixture.js', import.meta.url);
const { simulateProgram, writeProject } = (await import(fixture.href)) as typeof Fixture;

vi.mock('p-retry', () => ({}));

const DECORATED = {
  'src/main.ts': `import { Stock, type Shelf, Size } from '@app/stock';
    (Reflect as any).metadata = (_key: string, types: Function[]) => () => console.log(types.map(({ name }) => name).join());
    @((_: unknown) => {}) class Shop { constructor(stock: Stock, shelf: Shelf, size: Size) {} }`,
  'lib/stock.ts': `export class Stock {} export interface Shelf {} export type Size = number;`,
  'tsconfig.json': '{ "extends": "./base.json", /* comment */ }',
  'base.json': `{ "compilerOptions": { "module": "commonjs", "lib": ["es5"], "noEmit": true, "experimentalDecorators": true,
    "emitDecoratorMetadata": true, "paths": { "@app/*": ["./none/*", "./lib/*"] } } }`,
};

/** Runs a program in a new Node.js process, which has only the disk cache. */
function runAfresh(folder: string, main: string): string {
  const script = `const { processScenario, simulate } = await import('${fixture.href}');
    const { lines, violation } = await simulate(processScenario(process.cwd(), { n1: '${main}' }));
    console.log(violation ?? lines.join());`;
  return execFileSync(process.execPath, ['--input-type=module', '-e', script], {
    cwd: folder,
    env: {},
    encoding: 'utf8',
  }).trim();
}

describe('the disk cache', () => {
  test('is reused, and notices changed files, newly installed packages and damage', () => {
    const folder = writeProject({
      'main.cjs': `console.log('a', require('outer'))`,
      'node_modules/outer/package.json': '{}',
      'node_modules/outer/index.js': `module.exports = require('inner')`,
      'node_modules/inner/package.json': '{}',
      'node_modules/inner/index.js': 'module.exports = 1',
    });
    const write = (name: string, text: string) => {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), text);
    };
    expect(runAfresh(folder, 'main.cjs')).toBe('a 1');
    const cache = join(folder, 'node_modules/.cache/orrery');
    const files = readdirSync(cache).map((name) => join(cache, name));
    const versions = () => files.map((file) => statSync(file).mtimeMs);
    const before = versions();
    expect([runAfresh(folder, 'main.cjs'), files.length, versions()]).toEqual(['a 1', 3, before]);
    write('main.cjs', `console.log('b', require('outer'))`);
    write('node_modules/outer/node_modules/inner/package.json', '{}');
    write('node_modules/outer/node_modules/inner/index.js', 'module.exports = 2');
    expect(runAfresh(folder, 'main.cjs')).toBe('b 2');
    for (const file of files) writeFileSync(file, readFileSync(file, 'latin1').replaceAll('log', 'lag'), 'latin1');
    expect(runAfresh(folder, 'main.cjs')).toBe('b 2');
  });

  test("has decorator metadata from the project's compiler, and notices a type that changes in another file", () => {
    const folder = writeProject(DECORATED);
    expect(runAfresh(folder, 'src/main.ts')).toBe('Stock,Object,Number');
    writeFileSync(join(folder, 'lib/stock.ts'), DECORATED['lib/stock.ts'].replace('number', 'string'));
    expect(runAfresh(folder, 'src/main.ts')).toBe('Stock,Object,String');
  });
});

test('NODE_OPTIONS preloads modules, whose hooks see the imports of TypeScript', async () => {
  const files = {
    'main.ts': `import { sep } from 'node:path'; console.log(sep as string)`,
    'hook.cjs': `module.constructor.prototype.require = (name) => ({ sep: 'hooked ' + name })`,
    'first.mjs': `await null; console.log('first')`,
  };
  const { lines } = await simulateProgram(files, {
    env: { NODE_OPTIONS: '--import tsx --import=./first.mjs -r ./hook.cjs' },
  });
  expect(lines).toEqual(['first', 'hooked node:path']);
});

test("a tracing library's import hook is skipped, and any other one is refused", async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  const { violation } = await simulateProgram(
    `import { register } from 'node:module'; register('import-in-the-middle/hook.mjs');\nregister('./own.mjs')`,
  );
  expect(violation).toMatch(/module.register\(\) cannot be simulated \(\S+main.mjs:2/);
  await expect
    .poll(() => warn.mock.calls)
    .toEqual([[expect.stringContaining('hook of import-in-the-middle does not run')]]);
  warn.mockRestore();
});

describe('replaceModules', () => {
  const files = {
    'main.mjs': `import auth from 'auth'; import { send } from './mail.mjs'; console.log(auth.hash, send, auth.run());`,
    'mail.mjs': `export const send = 'mail'`,
    'spy.mjs': `import * as real from './mail.mjs'; export const send = 'spied ' + real.send`,
    'shell.cjs': `exports.execSync = () => 'fake'`,
    'node_modules/auth/index.js': `exports.hash = require('hasher').hash(); exports.run = () => require('node:child_process').execSync('');`,
    'node_modules/hasher/index.js': `try { exports.hash = require('./b.node').hash; } catch { throw new Error('install me again'); }`,
    'node_modules/hasher/b.node': '',
    'node_modules/hasherjs/index.js': `exports.hash = () => 'js'`,
  };

  test('replaces packages, files and built-in modules', async () => {
    const replaceModules = { hasher: 'hasherjs', './mail.mjs': './spy.mjs', child_process: './shell.cjs' };
    expect((await simulateProgram(files, { replaceModules })).lines).toEqual(['js spied mail fake']);
  });

  test.each([
    [{}, /b.node of the package hasher .*replaceModules: \{ 'hasher': '.\/fake.js' \}/],
    [{ hasher: 'hasherjs' }, /execSync\(\) cannot be simulated .*replaceModules: \{ 'auth':/],
    [{ hasher: 'hashersj' }, /the missing module hashersj in replaceModules/],
    [{ './mial.mjs': './spy.mjs' }, /the missing module .\/mial.mjs in replaceModules/],
  ])('is named in the refusal of a run with %j', async (replaceModules, message) => {
    expect((await simulateProgram(files, { replaceModules })).violation).toMatch(message);
  });

  test('is suggested for vi.mock, and rejects an object as a replacement', async () => {
    await import('p-retry');
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    await simulateProgram(`import 'p-retry'`);
    await expect
      .poll(() => warn.mock.calls)
      .toEqual([[expect.stringMatching(/vi.mock\(\) does not apply.*replaceModules: \{ 'p-retry'/)]]);
    expect(() => nodeProcess('/main.js', { replaceModules: { pg: {} as never } })).toThrow('put the fake in a file');
  });
});
