import { expect, test } from 'vitest';
import { isRead } from './cache-entries.js';

test.each([
  ['GET k', 1, false, true],
  ['MGET j k', 1, false, true],
  ['SET k 1', 1, false, false],
  ['SET k 1 NX', 1, true, true],
  ['GET k', -1, true, false],
  ['MGET j k', -1, false, false],
  ['EXISTS k', -1, false, false],
  ['INCR k', -1, false, true],
  ['EVAL script 1 k', 1, true, true],
  ['EVAL script 1 k', -1, true, false],
])('%s, on a key whose row has the count %i', (text, count, isEmpty, expected) => {
  const access = { text, touches: [{ kind: 'key', name: 'k' }], reply: { isEmpty } };
  expect(isRead({ row: { name: 'k' }, count }, [access])).toBe(expected);
});
