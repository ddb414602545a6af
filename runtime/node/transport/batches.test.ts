import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Envelope } from '../../actor/envelope.js';
import { PLAIN_DEPTH_MAX, type Plain } from '../../schema/data.js';
import { BatchWriter, PlainCodec } from './codec.js';

const codec = new PlainCodec();
const count = fc.oneof(fc.nat(), fc.maxSafeNat());
const envelopes: fc.Arbitrary<Envelope> = fc.record({
  from: fc.constantFrom('n1/a', 'n1/b'),
  to: fc.constantFrom('n2/a', 'n2/b'),
  incarnation: fc.nat(1),
  toIncarnation: fc.nat(1),
  sequence: count,
  causeStep: count,
  lamport: count,
  traceparent: fc.constantFrom('', 'trace'),
  schemaVersion: fc.nat(1),
  correlation: fc.integer(),
  stamp: count,
  message: fc.record({ type: fc.string(), bytes: fc.uint8Array() }),
});

it('a batch holds the envelopes that fit, in order', async () => {
  const writer = new BatchWriter();
  await fc.assert(
    fc.property(fc.array(envelopes, { minLength: 1, maxLength: 100, size: 'max' }), fc.nat(3000), (given, room) => {
      const bytesMax = codec.encodeEnvelope(given[0]!).length + room;
      const added = given.filter((envelope) => writer.add(envelope, bytesMax));
      expect(writer.count).toBe(added.length);
      const body = writer.take();
      expect(body.length).toBeLessThanOrEqual(bytesMax);
      expect([...codec.decodeBatch(body)]).toEqual(added.map((value) => ({ ok: true, value })));
    }),
  );
});

it('a batch of one envelope has the size limit of an envelope frame', async () => {
  await fc.assert(
    fc.property(envelopes, (envelope) => {
      const { length } = codec.encodeEnvelope(envelope);
      expect([length - 1, length].map((bytesMax) => new BatchWriter().add(envelope, bytesMax))).toEqual([false, true]);
    }),
  );
});

const ROUTE = ['n1/a', 'n2/b', 1, 0, '', 1];
const REST = [1, 1, 1, 0, 0, { type: 'a' }];
const nested = (depth: number): Plain => (depth === 0 ? 0 : { type: 'a', inner: nested(depth - 1) });
const reasonsOf = (...values: Plain[]): string[] =>
  [...codec.decodeBatch(Buffer.concat(values.map((value) => codec.encode(value))))].map((one) =>
    one.ok ? 'ok' : one.reason,
  );

it.each<[string, Plain[], string]>([
  ['no envelope', [], 'ends too early'],
  ['no first route', [null, ...REST], 'a route must have six fields'],
  ['a short route', [ROUTE.slice(1), ...REST], 'a route must have six fields'],
  ['a string as its route', ['abcdef', ...REST], 'a route must have six fields'],
  ['a bad address', [ROUTE.with(1, 'n2'), ...REST], 'envelope.to: not an address'],
  ['a message that is too deep', [ROUTE, ...REST.slice(0, 5), nested(PLAIN_DEPTH_MAX + 1)], 'nested too deeply'],
])('a batch with %s is refused', (_, values, reason) => {
  expect(reasonsOf(...values)).toEqual([expect.stringContaining(reason)]);
});

it('a batch ends at its first invalid envelope, also on a known route', () => {
  expect(
    reasonsOf(ROUTE, ...REST.slice(0, 5), nested(PLAIN_DEPTH_MAX), null, -1, ...REST.slice(1), null, ...REST),
  ).toEqual(['ok', 'envelope.sequence: must not be negative']);
});
