import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { z } from 'zod';
import { definitionsSchema, SCHEMA_FILE } from './definitions-schema.js';

const published = readFileSync(SCHEMA_FILE, 'utf8');
const schema = z.fromJSONSchema(JSON.parse(published) as never);

it('the published schema is fresh; "npm run docs" writes it', () => {
  expect(published).toBe(definitionsSchema());
});

it('it takes all definitions that the manual shows', () => {
  const pages = readdirSync('docs/scheduler').map((page) => readFileSync(`docs/scheduler/${page}`, 'utf8'));
  const blocks = pages.flatMap((page) => [...page.matchAll(/```yaml\n([^]*?)```/g)].map(([, text = '']) => text));
  const files = [readFileSync('examples/tasks.yaml', 'utf8'), ...blocks.filter((text) => /^tasks:$/m.test(text))];
  expect(files.length).toBeGreaterThan(10);
  expect(files.flatMap((text) => schema.safeParse(parse(text)).error?.issues ?? [])).toEqual([]);
});

it.each([
  { timeout: 5 },
  { timeout: '5 min' },
  { retry: { maxAtempts: 3 } },
  { priority: 10 },
  { schedule: { every: '1m', overlap: 'no' } },
])('it refuses %j', (wrong) => {
  const task = { id: 'a', schedule: 'now', run: { shell: 'true' } };
  expect([task, { ...task, ...wrong }].map((one) => schema.safeParse({ tasks: [one] }).success)).toEqual([true, false]);
});
