import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decodeLine, encodeLine } from './wire.js';

const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    fc.string(),
    fc.integer(),
    fc.uint8Array(),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(fc.string(), tie('value'), { maxKeys: 3, noNullPrototype: true }),
  ),
}));

it('a message with bytes survives the round trip, on one line', async () => {
  const large = Uint8Array.from({ length: 20_000 }, (_, n) => n);
  await fc.assert(
    fc.property(value, (input) => {
      const line = encodeLine({ input });
      expect(line).not.toContain('\n');
      expect(decodeLine(line)).toEqual({ input });
    }),
    { examples: [[large], [{ bytesAt: [['input']] }]] },
  );
});

it.each([[['missing']], [['constructor', 'name']], [['count']], [['text']], [[]], ['text']])(
  'rejects the path %j',
  (path) => {
    expect(() => decodeLine(JSON.stringify({ count: 1, text: 'not base64!', bytesAt: [path] }))).toThrow('bytesAt[0]');
  },
);
