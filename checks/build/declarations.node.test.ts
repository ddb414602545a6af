import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const { exports } = JSON.parse(readFileSync('package.json', 'utf8'));
const specifiers = Object.keys(exports).flatMap((path) => (exports[path].require ? `orrery${path.slice(1)}` : []));

const PROGRAM = `
  ${specifiers.map((specifier, index) => `export * as entry${index} from '${specifier}';`).join('\n')}
  import type * as fc from 'fast-check' with { 'resolution-mode': 'import' };
  import { sublists } from 'orrery/props';
  import { Scheduler } from 'orrery/tasks';
  export const lists: fc.Arbitrary<readonly number[]> = sublists([1]);
  export const task = new Scheduler({ folder: 'data' }).task<number>('double');
  void task.submit('one');`;

test('a CommonJS project with `module: node16` has the types of every export', () => {
  // Inside the repository, `orrery` resolves to the built package.
  mkdirSync('orrery-out', { recursive: true });
  const folder = mkdtempSync('orrery-out/commonjs-');
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'main.cts'), PROGRAM);
  const options = '--ignoreConfig --noEmit --declaration --strict --target es2025 --module node16'.split(' ');
  const args = ['node_modules/@typescript/native/bin/tsc', ...options, join(folder, 'main.cts')];
  const { stdout } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(stdout.trim().split('\n')).toEqual([expect.stringMatching(/main\.cts.*TS2345.*'string'.*'number'/)]);
});
