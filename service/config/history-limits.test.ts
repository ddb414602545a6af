import { expect, it } from 'vitest';
import { archiveLimitsOf } from './history-limits.js';

const DAY_MS = 86_400_000;
const history = { hours: 24, count: 100, megabytes: 1, dedupeKeyDays: 1 };

it.each([
  [{}, { successMs: DAY_MS, failureMs: DAY_MS, count: 100, bytes: 1e6 }],
  [{ failureDays: 30 }, { successMs: DAY_MS, failureMs: 30 * DAY_MS, count: Infinity, bytes: 2e9 }],
  [
    { successDays: 3, megabytes: 50 },
    { successMs: 3 * DAY_MS, failureMs: DAY_MS, count: Infinity, bytes: 50e6 },
  ],
])('a small store does not override the archive settings %o', (archive, limits) => {
  expect(archiveLimitsOf({ history, archive })).toEqual(limits);
});
