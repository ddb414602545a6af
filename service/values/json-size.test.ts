import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { orUndefined } from '../../runtime/assert.js';
import { opaqueValue } from '../../scheduler/model/index.js';
import { encodeValue } from './encode.js';

const PADDING = 'x'.repeat(200);
const circular: Record<string, unknown> = {};
circular['self'] = circular;

function expectSameAsCopy(part: unknown): void {
  const given = { PADDING, part };
  const copied = orUndefined(() => opaqueValue(encodeValue(given, 'input', 4, { bytesMax: 1_000 })));
  expect(orUndefined(() => encodeValue(given, 'input', 4, { bytesMax: 1_000, isOpaque: true }))).toEqual(copied);
}

test('JSON data is stored without a copy, with the same result and limits', async () => {
  await fc.assert(fc.property(fc.jsonValue({ maxDepth: 5 }), expectSameAsCopy));
});

test.each<[string, unknown]>([
  ['negative zero', -0],
  ['NaN', NaN],
  ['a lone surrogate', '\ud800'],
  ['a lone surrogate in a name', { '\ud800': 1 }],
  ['a lone low surrogate', 'a\udfff'],
  ['text that looks like an escaped surrogate', '\\ud800'],
  ['a field named __proto__', JSON.parse('{"__proto__":1}')],
  ['an undefined element', [undefined]],
  ['a function', { run() {} }],
  ['toJSON', { toJSON: () => new Date(0) }],
  ['a Map', new Map([[1, 2]])],
  ['a cycle', circular],
  ['a value that is too deep', [[[[1]]]]],
  ['a value that is too large', 'x'.repeat(300)],
])('%s is not mistaken for JSON data', (_, part) => expectSameAsCopy(part));
