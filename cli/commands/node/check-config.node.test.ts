import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { runHere, type EndedCommand } from '../../command-line.fixture.js';

const NODE = 'node: n1\ncluster: c\nlisten: 127.0.0.1:0\ncoordinator: raft\ndataDirectory: data\n';
let folder = '';

beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'orrery-check-'))));
afterEach(() => rmSync(folder, { recursive: true }));

/** Runs the check in a folder with these files, and asserts that it creates no others. */
async function check(files: Readonly<Record<string, string>>): Promise<EndedCommand> {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const ended = await runHere(folder, 'node', '--check');
  expect(readdirSync(folder).sort()).toEqual(Object.keys(files).sort());
  return ended;
}

it('accepts a valid configuration without running its functions', async () => {
  const { code, stdout, stderr } = await check({
    'orrery.yaml': `${NODE}tasks: tasks.yaml\nexecutors: { functions: f.mjs, shell: { enabled: true, directory: work } }`,
    'f.mjs': "throw new Error('loaded');",
    'tasks.yaml': `tasks:
      - { id: mail, schedule: { crontab: '0 4 * * *' }, run: { shell: x } }
      - { id: once, schedule: { crontab: '0 4 * * *' }, run: { shell: x }, retry: { maxAttempts: 1 } }
      - { id: other, schedule: { cron: '0 4 * * *' }, run: { shell: x } }`,
  });
  expect([code, stdout, stderr]).toEqual([0, 'orrery.yaml is valid\n', '']);
});

it('reports every unusable file that the configuration names', async () => {
  const { code, stderr } = await check({
    'orrery.yaml': `${NODE}tasks: tasks.yaml\nexecutors: { functions: f.mjs }\ntls: { ca: ca.pem, cert: a.pem, key: a.key }
http: { listen: 127.0.0.1:0, tokens: tokens.json }`,
    'tasks.yaml': 'tasks: [{ id: a, schedule: never, run: { shell: x } }]',
    'tokens.json': 'none',
  });
  expect(code).toBe(2);
  for (const file of ['.pem', 'tokens.json', 'f.mjs', 'tasks.yaml:1:']) expect(stderr).toContain(file);
});

it('does not create a missing configuration', async () => {
  expect(await check({})).toMatchObject({ code: 2, stderr: expect.stringContaining('there is no orrery.yaml') });
});
