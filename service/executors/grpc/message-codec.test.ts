import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import { expect, it } from 'vitest';
import { decodeMessage, encodeMessage } from './message-codec.js';
import { validateMessage } from './validate-message.js';

const { root } = protobuf.parse(
  `syntax = "proto3";
   enum Kind { NONE = 0; SMALL = 1; }
   message Stock { Kind kind = 1; repeated Kind kinds = 2; double price = 3; repeated float shares = 4;
     map<bool, Kind> flags = 5; map<int64, string> signed = 6; map<uint64, Stock> below = 7; google.protobuf.Any extra = 8; }`,
);
root.addJSON(protobuf.common.get('google/protobuf/any.proto')!.nested!);
const type = root.resolveAll().lookupType('Stock');

const kind = fc.oneof(fc.constantFrom('NONE', 'SMALL'), fc.integer({ min: 2 }), fc.integer({ max: -1 }));
const real = fc.constantFrom('NaN', 'Infinity', '-Infinity', 0, 1.5);
const signedKey = fc.oneof(fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n), fc.constant(0x3132333435363738n)).map(String);
const options = { maxKeys: 2, noNullPrototype: true };

function stock(depth: number): fc.Arbitrary<object> {
  const fields = {
    kind,
    kinds: fc.array(kind, { maxLength: 2 }),
    price: real,
    shares: fc.array(real, { maxLength: 2 }),
    flags: fc.dictionary(fc.constantFrom('true', 'false'), kind, options),
    signed: fc.dictionary(signedKey, fc.string(), options),
  };
  if (depth === 0) return fc.record({ ...fields, below: fc.constant({}), extra: fc.constant(null) });
  const below = fc.dictionary(fc.bigInt(0n, 2n ** 64n - 1n).map(String), stock(depth - 1), options);
  const packed = stock(depth - 1).map((inner) => ({ ...inner, '@type': 'type.googleapis.com/Stock' }));
  const unknown = fc.constant({ type_url: 'type.googleapis.com/Newer', value: 'CAE=' });
  return fc.record({ ...fields, below, extra: fc.oneof(packed, unknown) });
}

it('any decoded message is a valid request and round-trips unchanged', async () => {
  await fc.assert(
    fc.property(stock(1), (message) => {
      expect(validateMessage(type, message, 'request')).toBeUndefined();
      expect(decodeMessage(protobuf, type, encodeMessage(type, message))).toEqual(message);
    }),
  );
});

it.each([
  [{ kind: 7 }, '0807'],
  [{ price: 'Infinity' }, '19000000000000f07f'],
  [{ flags: { false: 'SMALL' } }, '2a0408001001'],
])('encodes %j as protobuf specifies', (message, hex) => {
  expect(encodeMessage(type, message).toString('hex')).toBe(hex);
});

it.each([
  [{ kind: 2 ** 31 }, 'request.kind: expected one of NONE, SMALL'],
  [{ kind: '7' }, 'request.kind: expected one of NONE, SMALL'],
  [{ price: '' }, 'request.price: expected double'],
  [{ shares: ['1e40'] }, 'request.shares[0]: expected float'],
  [{ flags: { yes: 1 } }, 'request.flags.yes: the key is not a valid bool'],
  [{ extra: { '@type': 'x/Kind' } }, 'request.extra.@type: "x/Kind" is not a message type'],
  [{ extra: { '@type': 'x/Stock', prize: 1 } }, 'request.extra.prize: no such field'],
])('rejects %j', (message, error) => {
  expect(validateMessage(type, message, 'request')).toContain(error);
});
