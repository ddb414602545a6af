import { expect, test } from 'vitest';
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import { allWorkEnds } from './all-work-ends.js';
import { BACKOFF_MS, CAPACITY_BYTES, DEADLINE_MS } from './plan.js';

const PACED = { writer: 'checkpoints', share: 1.1, fromMs: 0, untilMs: DEADLINE_MS, everyMs: BACKOFF_MS };

test.each([
  ['backoffs set the pace throughout', {}, false],
  ['the store has room for tasks', { share: 1.05 }, true],
  ['the slow runs have no backoff', { writer: 'results' }, true],
  ['runs end more slowly than their backoffs explain', { everyMs: 3 * BACKOFF_MS }, true],
  ['runs have stopped ending', { untilMs: DEADLINE_MS - 3 * BACKOFF_MS }, true],
  ['nothing ended for most of the time', { fromMs: DEADLINE_MS / 2 + BACKOFF_MS }, true],
])('all-work-ends checks open work when %s', (_name, changes, isViolated) => {
  const { writer, share, fromMs, untilMs, everyMs } = { ...PACED, ...changes };
  const monitor = allWorkEnds();
  const observe = (atMs: number, observation: object) =>
    monitor.observe!({ atUs: atMs * 1000, observation } as ObservedRecord);
  for (let atMs = 0; atMs <= DEADLINE_MS; atMs += everyMs) {
    if (atMs > fromMs && atMs <= untilMs) observe(atMs, { type: 'run-ended', writer });
    observe(atMs, { type: 'store-measured', bytes: share * CAPACITY_BYTES });
  }
  expect(observe(DEADLINE_MS, { type: 'user-finished', unfinished: ['a'] })).toBe(isViolated ? 'a is open' : undefined);
});
