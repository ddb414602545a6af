import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { functionCall, type StoredValue } from '../../scheduler/model/index.js';
import { encodeValue } from '../values/encode.js';
import { decodeOpaqueLine, encodeOpaqueLine, responseEncoderOf, decodeLine } from './wire.js';

const commandsOf = (values: StoredValue[]) => ({
  commands: values.map((value) => ({ work: { executor: functionCall('f', value) } })),
});
const messageKind = fc.constantFrom<(values: StoredValue[]) => object>(
  commandsOf,
  (results) => ({ results }),
  ([input]) => ({ task: { executor: functionCall('f', input!) } }),
  ([result]) => ({ result: { result: result!.value, resultTypes: result!.types } }),
);
const awkward = fc.string({
  unit: fc.constantFrom('\t \t', '\t', ' ', '\n', '"', '\\', '"\\u0000text"', '}', ',', 'é'),
});
const part = fc.oneof(awkward, fc.date(), fc.double(), fc.uint8Array(), fc.constant('\ud800'));
const value = fc.oneof(
  part,
  fc.record({ parts: fc.array(part, { maxLength: 3 }), padding: fc.constant('x'.repeat(200)) }),
);

test('a reader that knows the markers gets the opaque text, and any other gets the expanded value', async () => {
  await fc.assert(
    fc.property(messageKind, fc.array(value, { minLength: 1 }), (messageOf, given) => {
      const expanded = given.map((one) => encodeValue(one, 'input', 16));
      const opaque = given.map((one) => encodeValue(one, 'input', 16, { isOpaque: true }));
      const line = encodeOpaqueLine(messageOf(opaque));
      expect(decodeLine(line)).toEqual(messageOf(expanded));
      const received = opaque.map((one, index) => ((one.types as string[])?.[0] === 'json' ? one : expanded[index]!));
      expect(decodeOpaqueLine(line)).toEqual(messageOf(received));
      expect(decodeOpaqueLine(responseEncoderOf({})(messageOf(opaque)))).toEqual(messageOf(expanded));
    }),
  );
});

test('a malformed text does not affect the other values of its message', async () => {
  await fc.assert(
    fc.property(awkward, (text) => {
      const message = commandsOf([{ value: text, types: ['json'] }, { value: 7 }]);
      const expected = { commands: [expect.anything(), message.commands[1]] };
      const line = responseEncoderOf({ prefer: 'wait=5, opaque-values' })(message);
      expect(line).not.toContain('\n');
      expect(decodeOpaqueLine(line)).toEqual(expected);
      expect(decodeLine(responseEncoderOf({})(message))).toEqual(expected);
    }),
  );
});

test.each([{ error: '\0text' }, { value: '\0text' }, { value: '"\0text' }])(
  'a message may contain the placeholder: %j',
  (first) => {
    const line = encodeOpaqueLine({ results: [first, { value: '[1]', types: ['json'] }] });
    expect(decodeOpaqueLine(line)).toEqual({ results: [first, { value: [1] }] });
  },
);

test.each(['{"id":\t \t1\t \t}', '{\t \t"id":1\t \t}', '{"id":1}\t \t'])(
  'markers elsewhere are whitespace: %j',
  (line) => {
    expect(decodeOpaqueLine(line)).toEqual({ id: 1 });
  },
);
