import { readdirSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';

const folder = new URL('../../../docs/reference/api/', import.meta.url);
const read = (page: string): string => readFileSync(new URL(page, folder), 'utf8');

it('shows no inferred type as a helper type or a placeholder', () => {
  const pages = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.md'));
  expect(pages.length).toBeGreaterThan(10);
  expect(pages.filter((page) => /\bSimplify\b|inferred type \d/.test(read(page)))).toEqual([]);
});

it('shows the fields and the doc comment of a message', () => {
  expect(read('orrery/raft.md')).toMatch(/^\| `request-vote` \| .*`lastTerm: number`.* \| RequestVote/m);
});
