import { expect, test } from 'vitest';
import { DOUBT, isInDoubt } from './doubt.js';

test.each([
  [`${DOUBT.noAnswer}socket hang up`, true],
  [`${DOUBT.endedBySignal}SIGKILL: booked`, true],
  [`${DOUBT.resultNotKept}result.seat is a Seat`, true],
  ['answered 502 Bad Gateway', true],
  ['answered 504 Gateway Timeout', true],
  ['answered 500 Internal Server Error', false],
  ['answered 5021', false],
  ['exit code 137: Killed', true],
  ['exit code 13', false],
  ['exit code 3: ended by the user', false],
  ['nobody was asked: connect ECONNREFUSED', false],
])('after "%s" the work may have been done: %s', (reason, isDoubtful) => {
  expect(isInDoubt(reason)).toBe(isDoubtful);
});
