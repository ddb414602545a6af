import { expect, test } from 'vitest';
import { mergeResults } from './result.js';

const checks = ['a + a', 'a + b', 'b + b', 'a + a + b', 'a + b + b'];
const race = (name: string) => ({ name, kind: 'data', entries: [`${name}: orders`] });
const assertion = (name: string) => ({ name, kind: 'assertion', entries: ['a: assertions'] });

function merged(...shards: object[][]): string[] {
  const empty = { checks, gaps: [], warnings: [], unusedEntries: [], coverage: {}, acceptedChecks: [], tested: [] };
  return mergeResults(shards.map((findings) => ({ ...empty, findings }))).findings.map(({ name }) => name);
}

test('a merge drops a triple whose pair has failed', () => {
  expect(merged([race('a + a')], [race('a + a + b'), race('a + b + b')])).toEqual(['a + a', 'a + b + b']);
});

test('a merge keeps a triple whose pair only repeats a failed assertion', () => {
  expect(merged([assertion('a + a'), race('a + b + b')], [assertion('a + b')])).toEqual(['a + a', 'a + b + b']);
});

test("a merge keeps a failed assertion that a shard's later checks did not repeat", () => {
  expect(merged([race('a + a')], [assertion('a + a + b')])).toEqual(['a + a', 'a + a + b']);
});
