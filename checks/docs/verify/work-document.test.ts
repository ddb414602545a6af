import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import { readConfig } from '../../../service/config/config.js';

const folder = mkdtempSync(join(tmpdir(), 'orrery-work-'));
afterAll(() => rmSync(folder, { recursive: true }));

const blocks = (page: string): readonly string[] =>
  [...readFileSync(page, 'utf8').matchAll(/```yaml\n([^]*?)```/g)].map(([, text = '']) => text);

const PAGES = [
  'docs/scheduler/work.md',
  'docs/scheduler/workers.md',
  'docs/scheduler/retries.md',
  'docs/scheduler/notifications.md',
  'docs/scheduler/limits.md',
  'docs/operating/healing.md',
  'docs/scheduler/submitting.md',
];
const NODE = ['node: n1', 'cluster: shop', 'listen: 127.0.0.1:0', 'coordinator: raft', 'dataDirectory: n1'];

/** Completes a configuration excerpt from a page by adding the required settings that it omits. */
function completed(text: string): string {
  const missing = NODE.filter((line) => !text.includes(line.slice(0, line.indexOf(' '))));
  return `${missing.join('\n')}\n${text}`;
}

it('the definitions and configurations that the pages show are taken as they stand', () => {
  const read = { definitions: 0, configurations: 0 };
  for (const [number, text] of PAGES.flatMap(blocks).entries()) {
    const file = join(folder, `${number}.yaml`);
    const isDefinitions = /^version:/m.test(text);
    writeFileSync(file, isDefinitions ? text : completed(text));
    if (isDefinitions) read.definitions += readDefinitionsFile(file, createCalendar()).length;
    else expect(readConfig(file).node).toBe('n1');
    read.configurations += isDefinitions ? 0 : 1;
  }
  expect(read).toEqual({ definitions: 14, configurations: 4 });
});
