import { expect, it, onTestFinished, vi } from 'vitest';
import { adviceOfAnswer } from './retry-advice.js';

it.each([
  ['120', 120_000],
  ['Thu, 01 Jan 2026 00:00:30 GMT', 30_000],
  ['Wed, 31 Dec 2025 00:00:30 GMT', undefined],
  ['9'.repeat(400), 86_400_000],
  ['-3000', undefined],
  ['soon GMT', undefined],
  [undefined, undefined],
])('retry-after in its form %# is read or passed over', (after, retryAfterMs) => {
  vi.setSystemTime('2026-01-01T00:00:00Z');
  onTestFinished(() => void vi.useRealTimers());
  const advice = adviceOfAnswer({ statusCode: 429, headers: { 'retry-after': after } });
  expect(advice).toEqual({ classes: ['429', '4xx'], retryAfterMs });
});
