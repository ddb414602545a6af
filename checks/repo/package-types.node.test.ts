import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const SCRIPT = resolve(import.meta.dirname, '../../dist/checks/repo/package-types.js');

test('the check fails if a declaration imports a missing file, and reports only that import', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'orrery-package-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const files = {
    'package.json': JSON.stringify({ name: 'a', version: '1.0.0', type: 'module', exports: './index.js' }),
    'index.js': 'export {};',
    'index.d.ts': `export type { One } from './present/one.js';\nexport type { Two } from './missing/two.js';`,
    'present/one.d.ts': 'export type One = 1;',
  };
  mkdirSync(join(cwd, 'package/present'), { recursive: true });
  for (const [path, text] of Object.entries(files)) writeFileSync(join(cwd, 'package', path), text);
  execFileSync('tar', ['-czf', 'a.tgz', ...Object.keys(files).map((path) => `package/${path}`)], { cwd });

  const { status, stderr } = spawnSync(process.execPath, [SCRIPT, 'a.tgz'], { cwd, encoding: 'utf8' });
  expect(stderr).toContain(`moduleSpecifier: './missing/two.js'`);
  expect(stderr).not.toContain('./present/one.js');
  expect(status).toBe(1);
});
