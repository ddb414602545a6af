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
