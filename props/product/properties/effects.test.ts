import { expect, test } from 'vitest';
import { failuresAreCompensated } from './effects.js';
import { called, violationsOf } from './history.fixture.js';

test.each([
  ['the function returned without reading a signal, "comment"', false, 0],
  ['the function returned without reading a signal, "comment"', true, 1],
  ['the signal of waitFor "approve" may be about work of call "j0/1" that is compensated', false, 0],
  ['step "j0/1": broken', false, 1],
  ['step "j0/1": broken', true, 0],
])('a run that fails with %j (compensated: %s) has %i violations', (detail, isCompensated, count) => {
  const paths = isCompensated ? ['j0/0', 'j0/0!'] : ['j0/0'];
  const work = paths.map((path) => ({ path, key: path, run: 'j0', token: 1, atMs: 0, hasUndo: path === 'j0/0' }));
  const seen = {
    called: [called('result', { state: 'FAILED', detail }, '', 1)],
    'work-started': work,
    'work-ended': [{ outcome: 'returned' }],
    effect: work,
  };
  expect(violationsOf(failuresAreCompensated, seen)).toHaveLength(count);
});

test.each([
  ['throws right after an unstorable result', 0, 'function', []],
  ['makes a call between an unstorable result and its error', 1, 'function', [{ kind: 'step' }]],
  ['throws right after another failure', 1, 'null', []],
])('a run whose child %s has %i violations if it keeps its effects', (_title, count, kind, between) => {
  const caught = { kind: 'try', body: { kind: 'step', work: { result: { kind } } } };
  const statements = [{ kind: 'call', child: { statements: [caught, ...between, { kind: 'throw' }] } }];
  const work = [{ path: 'j0/0', key: 'k', run: 'j0', token: 1, atMs: 0, hasUndo: true }];
  const result = called('result', { state: 'FAILED', detail: 'the run was not compensated' }, '', 1);
  const seen = { called: [result], 'work-started': work, effect: work };
  expect(violationsOf(failuresAreCompensated, seen, {}, { statements })).toHaveLength(count);
});
