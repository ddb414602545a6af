import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RecordCodec } from '../storage/format/record-codec.js';
import { isPlain } from './data.js';
import { stateFromPlain, stateToPlain } from './state-image.js';
import { anyValue, plainValue } from '../../props/values.fixture.js';

const codec = new RecordCodec();

class Point {
  x = 1;
}

class Secret {
  readonly #value = 1;
  reveal() {
    return this.#value;
  }
}

/** Leaves out the two differences that lose nothing: undefined fields, and the sign of zero. */
function comparable(value) {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value === 0 ? 0 : value;
  const entries =
    Symbol.iterator in value ? [...value.entries()] : Object.entries(value).filter(([, v]) => v !== undefined);
  return [Object.prototype.toString.call(value), entries.map((entry) => entry.map(comparable))];
}

const { tie } = fc.letrec((self) => ({
  tie: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(
      fc.integer(),
      fc.string(),
      fc.boolean(),
      fc.constant(null),
      fc.uint8Array(),
      fc.int32Array(),
      fc.float64Array({ noNaN: true, noDefaultInfinity: true }),
    ),
    fc.array(self('tie')),
    fc.dictionary(fc.stringMatching(/^[a-z]{1,3}$/), self('tie'), { noNullPrototype: true }),
    fc.array(fc.tuple(fc.integer(), self('tie'))).map((entries) => new Map(entries)),
    fc.array(fc.string()).map((items) => new Set(items)),
  ),
}));

describe('a saved state', () => {
  it('is plain data and restores to an independent copy', async () => {
    await fc.assert(
      fc.property(tie, (state) => {
        const image = stateToPlain(state);
        expect(stateFromPlain(image)).toEqual(state);
      }),
    );
    const state = { list: new Map([[1, new Set(['a'])]]), bytes: Uint8Array.of(1), gone: undefined };
    const image = stateToPlain(state);
    expect(isPlain(image)).toBe(true);
    expect(image).toEqual({ list: { $map: [[1, { $set: ['a'] }]] }, bytes: Uint8Array.of(1) });
    state.bytes[0] = 2;
    expect(stateFromPlain(image)).toMatchObject({ bytes: Uint8Array.of(1) });
  });

  it('comes back from storage with any keys and values, or is refused', async () => {
    await fc.assert(
      fc.property(anyValue, (state) => {
        let bytes: Uint8Array;
        try {
          bytes = codec.encodePlain(stateToPlain([state]));
        } catch (error) {
          return void expect(String(error)).toMatch(/cannot be stored|lose its contents|too large/);
        }
        expect(comparable(stateFromPlain(codec.decodePlain(bytes)))).toEqual(comparable([state]));
      }),
      { numRuns: 1000 },
    );
  });

  it('never refuses plain data', async () => {
    await fc.assert(
      fc.property(plainValue, (state) => void expect(stateFromPlain(stateToPlain(state))).toEqual(state)),
      { numRuns: 500 },
    );
  });

  it('has the image of release 0.4.0 for everything that came back there', () => {
    const others = { $object: 1, nan: NaN, big: 5n, holes: [undefined] };
    const state = { ...others, ints: Int8Array.of(1) };
    const image = { ...others, ints: { $array: 'Int8Array', items: [1] } };
    expect(stateToPlain(state)).toStrictEqual(image);
  });

  it.each([{ $set: { paid: true } }, { $map: { input: '$a' } }, { $map: [1] }, { $array: 'x' }, { $set: [1], n: 1 }])(
    'reads %j as release 0.4.0 stored it',
    (stored) => expect(stateFromPlain({ stored })).toEqual({ stored }),
  );

  const cycle = { next: [] };
  cycle.next.push(cycle);

  it.each([
    [new Date(0), 'state.users["a b"][0]: an instance of Date would lose its contents'],
    [/x/, 'RegExp would lose'],
    [Object.assign(new Error('x'), { code: 1 }), 'Error would lose'],
    [new URL('http://a/'), 'URL would lose'],
    [new ArrayBuffer(1), 'ArrayBuffer would lose'],
    [new Secret(), 'Secret would lose'],
    [new BigInt64Array(1), 'a BigInt64Array cannot be stored'],
    [() => 1, 'a function cannot be stored'],
    ['\ud83d', 'lone surrogate'],
    [cycle, '[0].next[0]: a cycle'],
  ])('refuses %o, and names its place', (value, message) => {
    expect(() => stateToPlain({ users: new Map([['a b', [value]]]) })).toThrow(message);
  });

  it('copies a Buffer', () => {
    const bytes = Buffer.of(1);
    const image = stateToPlain(bytes);
    bytes[0] = 2;
    expect(image).toEqual(Uint8Array.of(1));
  });

  it('refuses an object that would come back as two, unless it is frozen, and a class instance', () => {
    const indexed = (user) => ({ byId: new Map([[1, user]]), byName: new Map([['ann', user]]) });
    expect(() => stateToPlain(indexed({}))).toThrow(/^state.byName.ann: .* come back as two/);
    expect(() => stateToPlain(indexed(Object.freeze({})))).not.toThrow();
    expect(() => stateToPlain([new Point()])).toThrow(/^state\[0]: an instance of Point would lose its methods/);
  });
});
