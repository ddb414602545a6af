import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isPlain } from '../../../runtime/schema/data.js';
import { anyValue } from '../../../props/values.fixture.js';
import { RecordCodec } from '../../../runtime/storage/format/record-codec.js';
import { encodeSlices, finishReading, startReading } from './encoded-slices.js';
import { fromGraph, toGraph } from './graph.js';
import { decode, encode } from './requests.js';
import { startSlices } from './slice-writer.js';

const codec = new RecordCodec();
const slicesOf = (value) => encodeSlices(startSlices(value, 'state'), Infinity);
const asGraph = (value) => fromGraph(codec.decodePlain(codec.encodePlain(toGraph(value, 'state'))));
const stored = (value) => finishReading(startReading(slicesOf(asGraph(value))));

describe('a value of a stateMachine', () => {
  it('is plain data on the way, and comes back equal', async () => {
    await fc.assert(
      fc.property(anyValue, (value) => {
        expect(isPlain(encode(value, 'input'))).toBe(true);
        expect(isDeepStrictEqual(decode(encode(value, 'input')), value)).toBe(true);
        expect(isDeepStrictEqual(stored(value), value)).toBe(true);
      }),
      { numRuns: 500 },
    );
  });

  it.each([
    [Buffer.from('text')],
    [Object.assign(Object.create(null), { a: 1 })],
    [Object.assign([], { 1_000_000_000: 'far' })],
    [Float64Array.of(1, 2, 3).subarray(1)],
    [Float16Array.of(1.5)],
    [BigUint64Array.of(2n ** 63n)],
    [Array.of(Buffer.from('one'), Buffer.from('pool'))],
  ])('keeps its kind (%#)', (value) => {
    expect(isDeepStrictEqual(stored(value), value)).toBe(true);
    expect(isDeepStrictEqual(decode(encode({ value }, 'input')), { value })).toBe(true);
  });

  it('keeps the fields of an array, and whether an object is frozen or sealed', () => {
    const state = stored({ match: /(?<n>\d+)/.exec('a12'), frozen: Object.freeze([1]), sealed: Object.seal({ a: 1 }) });
    expect([state.match.groups.n, state.match.index, state.match[1]]).toEqual(['12', 1, '12']);
    expect([state.frozen, state.sealed, state].map(Object.isFrozen)).toEqual([true, false, false]);
    expect([state.sealed, state].map(Object.isSealed)).toEqual([true, false]);
  });

  it.each([
    ['a Map', (numbers) => new Map(numbers.map((n) => [n, { n }]))],
    ['a Set', (numbers) => new Set(numbers)],
    ['an array', (numbers) => Object.freeze(numbers)],
    ['a sparse array', (numbers) => Object.assign(numbers, { 100_000: 1 })],
    ['an object', (numbers) => Object.fromEntries(numbers.map((n) => [`k${n}`, n]))],
    ['long strings', (numbers) => numbers.slice(0, 20).map(() => 'x'.repeat(100_000))],
  ])('is written in small slices, also within %s', (_name, stateOf) => {
    const state = stateOf(Array.from({ length: 20_000 }, (_, n) => n));
    const slices = slicesOf(state);
    expect(slices.length).toBeGreaterThan(4);
    expect(isDeepStrictEqual(finishReading(startReading(slices)), state)).toBe(true);
  });

  it('keeps shared objects and cycles', () => {
    const user = { friends: new Set() };
    user.friends.add(user);
    const { byId, byUser } = stored({ byId: new Map([[1, user]]), byUser: new Map([[user, 1]]) });
    expect(byUser.has(byId.get(1))).toBe(true);
    expect(byId.get(1).friends.has(byId.get(1))).toBe(true);
  });

  it('can be nested to any depth', () => {
    let list = null;
    for (let n = 1; n <= 100_000; n++) list = { n, next: list };
    let length = 0;
    for (let item = stored(list); item !== null; item = item.next) length++;
    expect(length).toBe(100_000);
  });

  it.each([
    [new (class Cart {})(), 'state.carts.ann[0]: an instance of Cart cannot be stored'],
    [new (class Counts extends Map {})(), 'an instance of Counts cannot'],
    [/x/, 'an instance of RegExp cannot'],
    [{ [Symbol('id')]: 1 }, 'a symbol cannot'],
    [Object.assign(new Map(), { total: 1 }), '[0].total: a field of a Map cannot'],
    [Object.defineProperty({}, 'id', { value: 1 }), '[0].id: a hidden or read-only field cannot'],
    [((bytes) => [bytes, bytes.subarray(1)])(new Uint8Array(2)), '[0][1]: a typed array that overlaps another cannot'],
    [Promise.resolve(), 'an instance of Promise cannot'],
    [{ total: () => 1 }, 'state.carts.ann[0].total: a function cannot'],
    [Object.defineProperty({}, 'total', { get: () => 1, enumerable: true }), '[0].total: a getter or setter cannot'],
  ])('is refused with its place if it is %o', (value, message) => {
    expect(() => toGraph({ carts: new Map([['ann', [value]]]) }, 'state')).toThrow(message);
  });
});
