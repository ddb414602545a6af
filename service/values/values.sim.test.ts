import { isDeepStrictEqual } from 'node:util';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { isPlain } from '../../runtime/schema/data.js';
import { bytesOfValue } from '../../scheduler/model/values/opaque.js';
import { decodeValue } from './decode.js';
import { encodeValue } from './encode.js';
import { jsonOf } from './json.js';
import { expandedValue } from '../../scheduler/model/index.js';

const encoded = (value: unknown, depthMax = 44) => encodeValue(value, 'input', depthMax);
const restored = (given: unknown) => {
  const { value, types } = structuredClone(encoded(given));
  return decodeValue(value, types);
};

const names = fc.oneof(fc.string(), fc.constantFrom('container', '0', 'constructor', 'toJSON'));
const objectsOf = (value: fc.Arbitrary<unknown>) =>
  fc.dictionary(
    names.filter((name) => name !== '__proto__'),
    value,
    { maxKeys: 4, noNullPrototype: true },
  );
const { value: values } = fc.letrec<{ value: unknown; element: unknown }>((tie) => ({
  element: fc.oneof(tie('value'), fc.constant(undefined)),
  value: fc.oneof(
    { maxDepth: 4 },
    fc.oneof(
      fc.constantFrom(null, true, NaN, Infinity, -Infinity, -0, 'NaN', '\ud83d', 'a"\\\udc00'),
      fc.double(),
      fc.string({ unit: 'binary' }),
      fc.bigInt(),
      fc.date({ noInvalidDate: true }),
      fc.uint8Array(),
      fc.uint8Array().map((bytes) => Buffer.from(bytes)),
      fc.webUrl().map((url) => new URL(url)),
    ),
    fc.array(tie('element'), { maxLength: 4 }),
    objectsOf(tie('value')),
    fc.array(tie('element'), { maxLength: 4 }).map((elements) => new Set(elements)),
    fc.array(fc.tuple(tie('element'), tie('element')), { maxLength: 4 }).map((entries) => new Map(entries)),
  ),
}));

test('every supported value is stored as plain data, and comes back with its types', async () => {
  await fc.assert(
    fc.property(values, (given) => {
      expect(isPlain(encoded(given))).toBe(true);
      expect(isDeepStrictEqual(restored(given), given)).toBe(true);
    }),
    { numRuns: 1_000 },
  );
});

test('plain data is stored as it is, without types', async () => {
  const plain = fc.jsonValue({ maxDepth: 4 }).filter((value) => isPlain(value));
  await fc.assert(fc.property(plain, (value) => void expect(encoded(value)).toEqual({ value })));
  expect(encoded(new Uint8Array([1]))).toStrictEqual({ value: new Uint8Array([1]) });
});

test('the stored form stays compatible with existing data', () => {
  const given = [
    new Date(0),
    7n,
    NaN,
    -0,
    undefined,
    new URL('https://a.example'),
    Buffer.of(1),
    new Map([[1n, new Set(['\ud83d'])]]),
  ];
  expect(encoded(given)).toStrictEqual({
    value: [
      '1970-01-01T00:00:00.000Z',
      '7',
      'NaN',
      0,
      null,
      'https://a.example/',
      Uint8Array.of(1),
      [['1', ['\\ud83d']]],
    ],
    types: {
      ...['Date', 'BigInt', 'Number', 'NegativeZero', 'undefined', 'URL', 'Buffer'],
      7: { container: 'Map', 0: { 0: 'BigInt', 1: { container: 'Set', 0: 'EscapedString' } } },
    },
  });
});

test('types that do not fit their value never make decoding throw', async () => {
  const types = fc.oneof(
    fc.jsonValue(),
    values.map((other) => encoded(other).types),
  );
  await fc.assert(
    fc.property(values, types, (given, other) => {
      expect(() => decodeValue(encoded(given).value, other as never)).not.toThrow();
    }),
  );
});

test('undefined is null at the top and is left out as a field', () => {
  expect([restored(undefined), restored({ to: 'ann', cc: undefined, deep: { bcc: undefined } })]).toStrictEqual([
    null,
    { to: 'ann', deep: {} },
  ]);
});

test('an object with toJSON is stored as what that returns, and other instances keep their own fields', () => {
  class Decimal {
    toJSON = () => '1.50';
  }
  class Row {
    id = 1;
    at = new Date(5);
    get label() {
      return `row ${this.id}`;
    }
  }
  const model = { secret: 'x', toJSON: () => ({ at: new Date(6), price: new Decimal() }) };
  const error = Object.assign(new RangeError('no'), { code: 7 });
  expect(
    restored({ model, row: new Row(), error, bare: Object.create(null) as object, never: new Date(NaN) }),
  ).toStrictEqual({
    model: { at: new Date(6), price: '1.50' },
    row: { id: 1, at: new Date(5) },
    error: { name: 'RangeError', message: 'no', code: 7 },
    bare: {},
    never: new Date(NaN),
  });
});

test('objects of another realm are stored like any other', () => {
  const foreign: unknown = runInNewContext(
    '({ list: [{ at: new Date(1) }], map: new Map([[1, new Set([2])]]), bytes: new Uint8Array([3]) })',
  );
  const own = { list: [{ at: new Date(1) }], map: new Map([[1, new Set([2])]]), bytes: new Uint8Array([3]) };
  expect(restored(foreign)).toStrictEqual(own);
});

const circular = { order: { lines: [] as unknown[] } };
circular.order.lines.push({ order: circular.order });
const multiplying = Array.from({ length: 30 }).reduce((inner) => [inner, inner], 1);

test.each([
  [{ hooks: [{ done: () => 1 }] }, 'input.hooks[0].done: a function cannot be stored'],
  [{ 'unit price': Symbol('x') }, 'input["unit price"]: a symbol cannot be stored'],
  [circular, 'input.order.lines[0].order: is a circular reference'],
  [{ user: Promise.resolve(1) }, 'input.user: an instance of Promise cannot be stored; await it first'],
  [[/a/], 'input[0]: an instance of RegExp cannot be stored'],
  [{ samples: new Float32Array(2) }, 'input.samples: an instance of Float32Array cannot be stored'],
  [{ query: new URLSearchParams('a=1') }, 'input.query: an instance of URLSearchParams cannot be stored'],
  [JSON.parse('{"__proto__":1}'), 'input.__proto__: cannot be the name of a field'],
  [{ row: { toJSON: () => JSON.parse('{') as unknown } }, 'input.row: reading it threw: '],
  [multiplying, 'input: is too large'],
])('a value that cannot be stored is rejected with its path: %#', (value, message) => {
  expect(() => encoded(value)).toThrow(message);
});

test('the codec measures a value as the scheduler does, and its opaque form decodes to the same value', async () => {
  const property = fc.property(values, (part) => {
    const given = { part, padding: 'x'.repeat(200) };
    const plain = encoded(given);
    const bytesMax = bytesOfValue(plain);
    expect(() => encodeValue(given, 'input', 44, { bytesMax: bytesMax - 1 })).toThrow('is too large');
    const opaque = encodeValue(given, 'input', 44, { bytesMax, isOpaque: true });
    expect(opaque.types).toBeInstanceOf(Array);
    expect(expandedValue(opaque)).toEqual(plain);
    expect(encoded(decodeValue(opaque.value, opaque.types))).toEqual(plain);
  });
  await fc.assert(property);
});

test.each([
  ['a Buffer', Buffer.alloc(500_000)],
  ['a string', 'x'.repeat(300_000)],
  ['a list', Array(60_000).fill(1)],
])('encoding stops at the limit if a value repeats %s 800 times', (_, shared) => {
  let reads = 0;
  const row = { toJSON: () => (reads++, shared) };
  expect(() => encoded(Array(800).fill(row))).toThrow('input: is too large');
  expect(reads).toBe(2);
});

test('depth is limited, and a Map counts as two levels', () => {
  expect(encoded([[1]], 2).value).toEqual([[1]]);
  expect(() => encoded({ a: new Map([[1, 2]]) }, 2)).toThrow('input.a[0]: is nested more than 2 levels deep');
});

test('JSON shows bytes as base64', () => {
  expect(jsonOf({ a: [Uint8Array.of(104, 105), Buffer.from('hi')], b: { 0: 1 } })).toBe(
    '{"a":["aGk=","aGk="],"b":{"0":1}}',
  );
});

const secrets = new WeakMap<object, number>();
class Private {
  #cents = 900;
  get cents(): number {
    return this.#cents;
  }
}
class WithCurrency extends Private {
  currency = 'EUR';
}
class WithMethod {
  #cents = 900;
  cents(): number {
    return this.#cents;
  }
}
class Compiled {
  currency = 'EUR';
  constructor() {
    secrets.set(this, 900);
  }
  get cents(): number | undefined {
    return secrets.get(this);
  }
}

test.each([Private, WithCurrency, WithMethod, Compiled])(
  '%o is refused, because its private data would be lost',
  (Money) => {
    for (const trimsInstances of [false, true])
      expect(() => encodeValue({ amount: new Money() }, 'input', 44, { trimsInstances })).toThrow(
        `input.amount: an instance of ${Money.name} cannot be stored`,
      );
  },
);

test('an instance is stored if it has toJSON, has no data, or computes its getters from its fields', () => {
  class Computed {
    cents = 900;
    get euros(): number {
      return this.cents / 100;
    }
  }
  const converted = Object.assign(new Private(), { toJSON: () => 900 });
  expect(restored([new Computed(), converted, new (class Marker {})()])).toEqual([{ cents: 900 }, 900, {}]);
});
