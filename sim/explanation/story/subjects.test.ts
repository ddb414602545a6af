import { expect, it } from 'vitest';
import { shortValue } from '../format/short-value.js';
import { changesBetween } from '../state/state-changes.js';
import { findSubjects, subjectsOf } from '../../properties/subjects.js';

it('extracts nodes, ids and named numbers from a violation message', () => {
  const { nodes, named } = subjectsOf('n2 and n3/raft differ at index 6: "a b" ended job-7, term 2', [
    'n1',
    'n2',
    'n3',
  ]);
  expect([...nodes]).toEqual(['n2', 'n3']);
  expect(named).toEqual([
    { field: '', value: 'a b' },
    { field: '', value: 'n3/raft' },
    { field: 'index', value: 6 },
    { field: '', value: 'job-7' },
    { field: 'term', value: 2 },
  ]);
});

it('matches a number only in a field with a matching name', () => {
  const subjects = [
    { field: 'term', value: 2 },
    { field: '', value: 'job-7' },
  ];
  expect([...findSubjects({ index: 2, id: 'job-71' }, subjects)]).toEqual([]);
  expect([...findSubjects({ lastTerm: 2, jobs: [{ id: 'put/job-7' }] }, subjects)]).toEqual([0, 1]);
});

it('lists the deepest paths at which two states differ', () => {
  const before = { term: 1, jobs: new Map([['a', { owner: 'n1' }]]), seen: new Set([1]), same: [1, { x: 1 }] };
  const after = {
    term: 2,
    jobs: new Map([
      ['a', { owner: 'n2' }],
      ['b', { owner: 'n3' }],
    ]),
    seen: new Set([]),
    same: [1, { x: 1 }],
  };
  expect(changesBetween(before, after)).toEqual([
    { path: 'term', before: 1, after: 2 },
    { path: 'jobs.a.owner', before: 'n1', after: 'n2' },
    { path: 'jobs.b', before: undefined, after: { owner: 'n3' } },
    { path: 'seen.1', before: true, after: undefined },
  ]);
});

it('keeps the relevant items when truncating a list', () => {
  const jobs = Array.from({ length: 9 }, (_, n) => `job-${n}`);
  expect(shortValue({ jobs, none: '' }, 200, (value) => value === 'job-8')).toBe(
    '{jobs: [job-0, job-1, job-2, job-3, job-8, … 4 more], none: ""}',
  );
  expect(shortValue('x'.repeat(99), 10)).toBe(`${'x'.repeat(10)}…`);
});
