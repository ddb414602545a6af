import { expect, test } from 'vitest';
import { called, violationsOf } from './history.fixture.js';
import { resultsAreRight } from './outcomes.js';

const DETAIL = 'the signal of waitFor "approve" may be about work of call "j0/0" that is compensated';

test.each([
  ['came between the step and its compensation', 0, {}],
  ['came before the step', 1, { sentMs: 1_000 }],
  ['came after the compensation', 1, { sentMs: 50_000 }],
  ['has another name', 1, { name: 'comment' }],
  ['followed a step that was not compensated', 1, { second: 'j0/0/1' }],
])('a run fails for a doubtful signal that %s, which makes %i violations', (_title, count, change) => {
  const { sentMs = 20_000, name = 'approve', second = 'j0/0/0!' } = change as Record<string, never>;
  const result = called('result', { runId: 'a', state: 'FAILED', detail: DETAIL }, '', 60_000);
  const seen = {
    called: [called('setFaultPoints', null), called('signal', { name }, '', sentMs), result],
    'work-started': [
      { path: 'j0/0/0', atMs: 10_000 },
      { path: second, atMs: 40_000 },
    ],
  };
  expect(violationsOf(resultsAreRight, seen, { options: {} })).toHaveLength(count);
});
