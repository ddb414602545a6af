import { expect, test } from 'vitest';
import { verdictOn } from '../planted/made-up-run.fixture.js';
import type { Observed } from '../scheduler/observations.fixture.js';
import { operationsComplete } from './clients.js';

test.each([
  ['still commits one request per round trip', true, {}],
  ['may batch its requests', false, { maxUncommittedBytes: 10_000 }],
  ['is slower than its limit explains', false, { everyMs: 25 }],
  ['has stalled in the last second', false, { untilMs: 59_200 }],
  ['has recovered late', false, { fromMs: 56_000 }],
])('an operation is still open at the end, in a group that %s', (_title, isExcused, change) => {
  const {
    maxUncommittedBytes = 100,
    everyMs = 10,
    fromMs = 50_000,
    untilMs = 60_000,
  } = change as Record<string, number>;
  const seen: Observed[] = [['c1', 0, 'client-invoked', { id: 'open' }]];
  for (let atMs = fromMs; atMs < untilMs; atMs += everyMs) seen.push(['c1', atMs, 'client-completed', { id: atMs }]);
  const run = { seen, params: { maxUncommittedBytes } as never };
  const { violation, exemptions } = verdictOn({ eventually: { operationsComplete } }, 'operationsComplete', run);
  expect(violation === undefined).toBe(isExcused);
  expect(exemptions?.['backlog']?.excused ?? 0).toBe(Number(isExcused));
});
