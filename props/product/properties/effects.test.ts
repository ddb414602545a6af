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
  ['throws right after an unstorable result', 0, {}],
  ['throws right after an unstorable result, and is caught', 0, { isCaught: true }],
  ['makes a call between an unstorable result and its error', 1, { between: [{ kind: 'step' }] }],
  ['throws right after another failure', 1, { kind: 'null' }],
  ['never reaches its unstorable result', 1, { ran: [] }],
  ['throws right after an unstorable result of a step with an undo', 1, { undo: {} }],
  ['throws right after an unstorable result, but is compensated', 1, { ran: ['j0/1/0', 'j0/0!'] }],
])('a run whose child %s has %i violations if it says that it keeps its effects', (_title, count, change) => {
  const { kind = 'function', between = [], ran = ['j0/1/0'], undo, isCaught } = change as Record<string, never>;
  const caught = { kind: 'try', body: { kind: 'step', work: { result: { kind } }, undo } };
  const call = { kind: 'call', child: { work: [], statements: [caught, ...between, { kind: 'throw' }] } };
  const statements = [{ kind: 'step' }, isCaught ? { kind: 'try', body: call } : call];
  const work = ['j0/0', ...ran].map((path) => ({ path, key: path, run: 'j0', token: 1, hasUndo: path === 'j0/0' }));
  const seen = {
    called: [called('result', { state: 'FAILED', detail: 'the run was not compensated' }, '', 1)],
    'work-started': work.map((one) => ({ ...one, atMs: 0 })),
    'work-ended': [{ outcome: 'returned' }],
    effect: work,
  };
  expect(violationsOf(failuresAreCompensated, seen, {}, { statements })).toHaveLength(count);
});
