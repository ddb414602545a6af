import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { runHere } from '../../../cli/command-line.fixture.js';

/** The version of the time zone data depends on the Node version. */
const ZONE_DATA = /^time zone data .*$/gm;

it.each([
  ['docs/scheduler/schedules.md', 2],
  ['docs/scheduler/definitions.md', 1],
])('%s shows the actual output of its commands', async (path, commandCount) => {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-schedules-'));
  const page = readFileSync(path, 'utf8');
  let shown = 0;
  let printed = page;
  for (const [block, kind, text = ''] of page.matchAll(/```(yaml|text)\n([^]*?)```/g)) {
    if (kind === 'yaml') {
      writeFileSync(join(folder, 'tasks.yaml'), text);
      continue;
    }
    let output = '';
    for (const command of text.split('\n').filter((line) => line.startsWith('$ orrery '))) {
      const { stdout, stderr } = await runHere(folder, ...command.split(' ').slice(2));
      output += `${command}\n${stdout}${stderr}`;
      shown++;
    }
    printed = printed.replace(block, () => `\`\`\`text\n${output}\`\`\``);
  }
  rmSync(folder, { recursive: true });
  if (process.env['ORRERY_WRITE_PAGES'] === '1') writeFileSync(path, printed);
  expect(printed.replace(ZONE_DATA, '')).toBe(page.replace(ZONE_DATA, ''));
  expect(shown).toBeGreaterThanOrEqual(commandCount);
});
