import { expect, test } from 'vitest';
import { whyRefused } from '../../../scheduler/retries/index.js';
import { called, violationsOf } from './history.fixture.js';
import { onlyEndedRunsRefuse, rejectionsAreJustified } from './refusals.js';

test.each([
  [true, 'FAILED', 0],
  [true, 'CANCELLED', 0],
  [true, 'SUCCEEDED', 1],
  [false, 'FAILED', 1],
])(
  'an open workflow (saga: %s) that refuses a cancellation and ends as %s has %i violations',
  (hasUndo, state, count) => {
    const calls = [called('cancel', false), called('state', 'RUNNING', '', 1), called('result', { state }, '', 2)];
    expect(violationsOf(onlyEndedRunsRefuse, { called: calls }, { steps: [{ hasUndo }] })).toHaveLength(count);
  },
);

const REPEAT = 'a signal with this key came after the run had ended, and its sender may have refunded it';

test.each([
  [REPEAT, 'FAILED', 0],
  [REPEAT, 'SUCCEEDED', 1],
  ['the run has ended', 'FAILED', 1],
])('an open run that refuses a signal with %j and ends as %s has %i violations', (reason, state, count) => {
  const calls = [
    called('signal', reason, 'rejected'),
    called('state', 'RUNNING', '', 1),
    called('result', { state }, '', 2),
  ];
  expect(violationsOf(onlyEndedRunsRefuse, { called: calls })).toHaveLength(count);
});

// The step `broken` has failed, and `undone` was compensated. All others have succeeded.
const steps = [
  ['undone', 'step', 'list'],
  ['broken', 'step', 'list'],
  ['kept', 'step', 'list'],
  ['next', 'each', 'undone'],
  ['last', 'step', 'next'],
  ['alert', 'always', 'broken'],
  ['cleanup', 'always', 'kept'],
].map(([id, kind, after]) => ({ id, kind, after }));

test.each([
  ['alert', 'newKey', 0],
  ['next+1', 'effect', 0],
  ['last', 'effect', 0],
  ['last', 'newKey', 1],
  ['cleanup', 'newKey', 1],
  ['kept', 'effect', 1],
  ['broken', 'effect', 1],
  ['alert', 'durableStep', 1],
])("refusing a workflow's retry for %s (%s) has %i violations", (name, obstacle, count) => {
  const paths = [...steps.map(({ id }) => `j0/${id}`), 'j0/undone!'];
  const seen = {
    called: [called('retry', whyRefused([{ path: [name], obstacle }] as never, {} as never), 'rejected', 1)],
    'work-started': paths.map((path) => ({ path, id: path, atMs: 0 })),
    'work-ended': paths.map((id) => ({ id, outcome: id === 'j0/broken' ? 'threw' : 'returned' })),
  };
  expect(violationsOf(rejectionsAreJustified, seen, { kind: 'workflow', steps })).toHaveLength(count);
});
