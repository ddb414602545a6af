import { expect, it } from 'vitest';
import { DepthHistory } from './queue-depth.js';

const MINUTE_MS = 60_000;

function historyOf(...samples: (readonly [minute: number, waiting: number, running: number])[]): DepthHistory {
  const history = new DepthHistory();
  for (const [minute, waiting, running] of samples) history.record(minute * MINUTE_MS, { waiting, running });
  return history;
}

it('reports the peak of each bucket, and omits buckets without a sample', () => {
  const history = historyOf([0, 99, 99], [2, 5, 1], [2.5, 9, 0], [3, 2, 4], [7, 1, 1]);
  expect(history.since(MINUTE_MS, 2 * MINUTE_MS)).toEqual([
    { atMs: 2 * MINUTE_MS, waiting: 9, running: 4 },
    { atMs: 6 * MINUTE_MS, waiting: 1, running: 1 },
  ]);
  expect(history.since(0, MINUTE_MS)[1]).toEqual({ atMs: 2 * MINUTE_MS, waiting: 9, running: 1 });
});

it('stays in order when the clock is set back', () => {
  const buckets = historyOf([1, 1, 0], [9, 2, 0], [3, 3, 0]).since(0, MINUTE_MS);
  expect(buckets.map(({ waiting }) => waiting)).toEqual([1, 3]);
});

it('keeps one week', () => {
  const history = new DepthHistory();
  for (let minute = 0; minute < 11_000; minute++) history.record(minute * MINUTE_MS, { waiting: 0, running: 0 });
  expect(history.since(0, MINUTE_MS)).toHaveLength(7 * 24 * 60);
});

it('reports the time of the first sample, and not the start of its minute', () => {
  const history = new DepthHistory();
  for (const atMs of [110_000, 130_000]) history.record(atMs, { waiting: 1, running: 0 });
  expect(history.oldestMs).toBe(110_000);
});
