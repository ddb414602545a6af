import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { editsBetween, withEdit, type Edit } from './edits.js';

const { value } = fc.letrec<{ value: Plain }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(null, 0, 'a'),
    fc.array(tie('value'), { maxLength: 2 }),
    fc.array(fc.tuple(fc.constantFrom('a', '0', '__proto__', 'constructor'), tie('value'))).map(Object.fromEntries),
  ),
}));

test('the stored edits turn one value into the other, and leave the first unchanged', async () => {
  await fc.assert(
    fc.property(value, value, (before, after) => {
      const text = JSON.stringify(before);
      const edits = JSON.parse(JSON.stringify(editsBetween(before, after))) as readonly Edit[];
      expect(plainEqual(edits.reduce<Plain | undefined>(withEdit, before)!, after)).toBe(true);
      expect(JSON.stringify(before)).toBe(text);
    }),
    { numRuns: 500 },
  );
});

test.each<Edit>([[['list', 1], 0], [['list', 0]], [['list', 'a'], 0], [['none', 'a'], 0]])(
  'refuses the edit %j',
  (...edit) => {
    expect(withEdit({ list: [0] }, edit)).toBeUndefined();
  },
);
