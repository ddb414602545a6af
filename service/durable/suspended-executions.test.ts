import { expect, test } from 'vitest';
import { SuspendedExecutions } from './suspended-executions.js';

test.each([
  ['a later attempt', 9_000_000, true],
  ['an attempt after a restore', 128_000_000_300, false],
  ['an attempt in a new cluster', 300, false],
])('%s, with the token %i, resumes the execution: %s', (_name, fencingToken, isResumed) => {
  const suspended = new SuspendedExecutions();
  const resumption = { recordCount: 100 };
  suspended.keep('run', resumption, 5_000);
  expect(suspended.take('run', fencingToken)).toBe(isResumed ? resumption : undefined);
  expect(suspended.take('run', 5_001)).toBeUndefined();
});
