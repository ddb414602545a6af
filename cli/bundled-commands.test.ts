import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { loadBundle } from './bundled-commands.js';

let folder: string;
const cacheFile = (): string => join(folder, 'cache', 'command');

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'orrery-bundle-'));
  vi.stubEnv('NODE_DISABLE_COMPILE_CACHE', undefined);
  writeSource('old');
});

afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

function writeSource(word: string): void {
  writeFileSync(join(folder, 'bundle.cjs'), `module.exports = () => require('node:path').basename('/${word}'); // end`);
}

function run(): [result: string, isCached: boolean] {
  const bundle = loadBundle(join(folder, 'bundle.cjs'), 'command');
  const result = (bundle.exports as () => string)();
  bundle.saveCache();
  return [result, bundle.isCached];
}

it('uses the cache from the second run on', () => {
  expect(run()).toEqual(['old', false]);
  expect(run()).toEqual(['old', true]);
});

it('ignores the cache of another source of the same length', () => {
  run();
  writeSource('new');
  expect(run()).toEqual(['new', false]);
  expect(run()).toEqual(['new', true]);
});

it.each([
  ['empty', (): Buffer => Buffer.alloc(0)],
  ['cut off', (bytes: Buffer): Buffer => bytes.subarray(0, -20)],
  ['changed', (bytes: Buffer): Buffer => Buffer.from(bytes.toString('latin1').replace('/old', '/bad'), 'latin1')],
])('replaces a cache that is %s', (_how, damage) => {
  run();
  writeFileSync(cacheFile(), damage(readFileSync(cacheFile())));
  expect(run()).toEqual(['old', false]);
  expect(run()).toEqual(['old', true]);
});

it('runs if the cache cannot be written', () => {
  writeFileSync(join(folder, 'cache'), '');
  run();
  expect(run()).toEqual(['old', false]);
});

it("obeys Node's variable that disables the compile cache", () => {
  run();
  vi.stubEnv('NODE_DISABLE_COMPILE_CACHE', '1');
  expect(run()).toEqual(['old', false]);
});
