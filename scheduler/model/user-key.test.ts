import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isSubmissionKey } from './limits.js';
import { storedKey } from './user-key.js';

test('every key is stored in a form that is valid in ids, and different keys stay different', async () => {
  const key = fc.string({
    unit: fc.constantFrom(...'aZ0_-.:@/ \n', '\ud83d', '\ude00', 'é'),
    minLength: 1,
    maxLength: 300,
  });
  await fc.assert(
    fc.property(key, fc.constantFrom('@', ' ', '\ud83d'), fc.constantFrom('/', '\ude00'), (start, one, other) => {
      expect(isSubmissionKey(storedKey(start))).toBe(true);
      expect(storedKey(start + one)).not.toBe(storedKey(start + other));
    }),
  );
});

test('the stored form never changes', () => {
  expect(['order:17', 'ann+news@example.org'].map(storedKey)).toEqual([
    'order:17',
    'ann_news_example.org-43f3756129266e1f54e0b9db0116ac20',
  ]);
});
