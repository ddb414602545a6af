import protobuf from 'protobufjs';
import { expect, it } from 'vitest';
import { withReadableKeys } from './long-keys.js';

it('keys of 64 bits come back as they were sent, at any depth', () => {
  const source = `syntax = "proto3";
    message Stock { map<int64, string> signed = 1; map<uint64, Stock> below = 2; repeated Stock others = 3; }`;
  const type = protobuf.parse(source).root.resolveAll().lookupType('Stock');
  const sent = { below: { '18446744073709551615': { signed: { '-5': 'a' } } }, others: [{ signed: { 17: 'b' } }] };
  const decoded = type.toObject(type.decode(type.encode(type.fromObject(sent)).finish()), { longs: String });
  expect(withReadableKeys(type, decoded)).toEqual(sent);
});
