import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { BUILT_IN_NAMES } from '../../../props/built-in-scenarios.js';

const [table = '', scenarios = ''] = readFileSync('docs/reference/scheduler-tests.md', 'utf8').split('\n## ');
const rows = table.split('\n').filter((line) => line.startsWith('|'));
const namedIn = (column: number): string[] =>
  rows.flatMap((row) => [...row.split('|')[column]!.matchAll(/`([^`]+)`/g)].map(([, name]) => name!));

it('the index of the scheduler manual links to every page', () => {
  const index = readFileSync('docs/scheduler/README.md', 'utf8');
  const pages = readdirSync('docs/scheduler').filter((name) => name.endsWith('.md') && name !== 'README.md');
  expect(pages.filter((name) => !index.includes(`(${name})`))).toEqual([]);
});

it("the table of scenarios lists each of the scheduler's scenarios once", () => {
  const listed = [...scenarios.matchAll(/`(scheduler-[\w-]+)`/g)].map(([, name]) => name);
  expect(listed.sort()).toEqual(BUILT_IN_NAMES.filter((name) => name.startsWith('scheduler-')).sort());
});

it('every test in the feature table exists', () => {
  expect(namedIn(2)).toHaveLength(24);
  expect(namedIn(2).filter((path) => !existsSync(path))).toEqual([]);
});

it('every property in the feature table has a planted bug', () => {
  const expected = readdirSync('props/planted')
    .filter((name) => name.endsWith('.json'))
    .flatMap((name) => JSON.parse(readFileSync(`props/planted/${name}`, 'utf8')) as { expects?: string }[])
    .map(({ expects }) => expects);
  expect(namedIn(3).filter((property) => !expected.includes(property))).toEqual([]);
});
