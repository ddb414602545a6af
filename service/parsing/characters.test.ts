import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { definitionsIn } from '../http/definitions/worker.js';
import { readConfig } from '../config/config.js';

const FILE = `version: 1
tasks:
  - id: report
    schedule: { cron: '0 4 * * *' }
    run:
      shell: 'true'
`;

function errorsOf(body: string, type = 'application/yaml'): string {
  const read = definitionsIn({ body, type });
  return 'status' in read ? String(read.body) : '';
}

it.each([
  ['version: 1', 'version:\u00a01', '1:9: this line contains U+00A0 (a no-break space)'],
  ['    run', '\u00a0\u00a0\u00a0\u00a0run', '5:1: this line contains U+00A0'],
  ['shell: ', 'shell:\u3000', '6:13: this line contains U+3000'],
  ['report', 'report\u200b', '3:15: this line contains U+200B'],
  ['tasks', '\ufefftasks', '2:1: this line contains U+FEFF'],
  ['- id', '\u2013 id', '3:3: this line contains U+2013 (an en dash)'],
  ["'0 4 * * *'", '\u20180 4 * * *\u2019', '4:23: this line contains U+2018'],
  ['1\n', '1\r', '1:11: this line contains U+000D'],
  ['run:', 'run\uff1a', '5:8: this line contains U+FF1A'],
  ['schedule', 's\u0441hedule', '4:6: this line contains U+0441 (a Cyrillic letter)'],
])('names the character when %j is written as %j', (plain, pasted, hint) => {
  expect(errorsOf(FILE.replace(plain, pasted))).toContain(hint);
});

it('names the character in JSON and in a node configuration', () => {
  expect(errorsOf('{\u00a0"tasks": [] }', 'application/json')).toContain('1:2: this line contains U+00A0');
  const folder = mkdtempSync(join(tmpdir(), 'orrery-confusables-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'n1.yaml'), 'node: n1\ncoordinator: raft\u00a0\n');
  expect(() => readConfig(join(folder, 'n1.yaml'))).toThrow('2:18: this line contains U+00A0');
});

it('accepts such characters in values, and does not blame them for an error elsewhere', () => {
  const file = `${FILE.replace("'true'", 'echo \u201c5\u00a0km\u201d')}# a \u2013 b\n`;
  expect(errorsOf(file)).toBe('');
  expect(errorsOf(file.replace('version: 1', 'version: x'))).toMatch(/^[^\n]*:1:\d+: version[^\n]*\n$/);
});
