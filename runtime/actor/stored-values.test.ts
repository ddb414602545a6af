import { describe, expect, it } from 'vitest';
import { messages } from '../schema/schema.js';
import { actor } from './actor.js';
import { HandDrivenNode } from './hand-driven-node.fixture.js';

/** Runs each handler in a turn of its own. */
function run(handlers, options = {}) {
  const definition = actor(messages('test', { go: {} }), {
    init: () => ({}),
    on: { go: (context) => handlers.shift()(context) },
  });
  const driven = new HandDrivenNode([{ name: 'a', definition, params: null }], options);
  while (handlers.length > 0) driven.tell('n1/a', { type: 'go' });
  return driven;
}

class Account {
  cents = 0;
}

const WRITES = {
  put: (context, value) => context.storage.put('cell', value),
  append: (context, value) => context.storage.append(value),
  snapshot: (context, value) => context.storage.snapshot(value),
  prepareSnapshot: (context, value) => context.storage.prepareSnapshot(value),
};

describe.each(Object.keys(WRITES))('storage.%s', (name) => {
  it.each([
    [{ at: new Date(0) }, '.at: an instance of Date would lose its contents'],
    [[new Account()], '[0]: an instance of Account would lose its methods'],
    [[new Map([[1, 2]])], '[0]: an instance of Map would lose its contents'],
    [JSON.parse('{"__proto__":1}'), '"__proto__" cannot be stored as a field name'],
    [{ '\ud800': 1 }, 'cannot be stored as a field name'],
    [[Float64Array.of(1.5)], '[0]: a Float64Array cannot be stored'],
    [{ text: '\ud800' }, '.text: a string with a lone surrogate'],
  ])('refuses %o, which would not come back', (value, message) => {
    for (const isolation of ['copy', 'freeze']) {
      const driven = run([(context) => WRITES[name](context, value)], { isolation });
      expect(driven.errors).toEqual([expect.stringContaining(message)]);
      expect([driven.storage.records, driven.storage.prepared.size]).toEqual([[], 0]);
    }
  });

  it('accepts values that are not plain data but come back', () => {
    const value = { nan: NaN, missing: undefined, big: 1n };
    expect(run([(context) => WRITES[name](context, value)]).errors).toEqual([]);
  });
});

it('a prepared snapshot holds the value as it was when it was prepared', () => {
  const value = { items: [1] };
  const driven = run([
    (context) => context.storage.prepareSnapshot(value),
    (context) => {
      value.items.push(2);
      context.observe({ type: context.storage.preparedSnapshot(value) });
    },
  ]);
  expect(driven.types()).toEqual(['under-way']);
  expect(driven.storage.prepared.get('a').value).toEqual({ items: [1] });
});

const shared = {};
it.each([
  [{ first: shared, second: shared }, 'state.second: this object is also elsewhere in the state'],
  [{ account: new Account() }, 'state.account: an instance of Account would lose its methods'],
  [{ list: Object.assign([], { total: 0 }) }, 'state.list: the named fields of an array'],
])('save refuses %o, which would come back changed', (state, message) => {
  const driven = run([(context) => context.save(state)]);
  expect([driven.errors, driven.storage.records]).toEqual([[expect.stringContaining(message)], []]);
});

it('a restarted actor gets the params that it first started with', () => {
  const params = { items: [1] };
  const definition = actor(messages('test', { fail: {} }), {
    init: (given) => given,
    on: { fail: () => void JSON.parse('') },
  });
  const driven = new HandDrivenNode([{ name: 'a', definition, params }]);
  params.items.push(2);
  driven.tell('n1/a', { type: 'fail' });
  expect(driven.node.stateOf('a')).toEqual({ items: [1] });
});

describe('a saved state of another version', () => {
  const start = (fields, before) => {
    const definition = actor(messages('test', {}), {
      init: () => ({ names: new Set(['ann']) }),
      start: (context, state) => context.save(state),
      on: {},
      ...fields,
    });
    const found = new Map(before === undefined ? [] : [['a', before.storage.imageOf('a')]]);
    return new HandDrivenNode([{ name: 'a', definition, params: null }], { found, incarnations: found.size });
  };
  const second = { version: 2, migrate: ({ names }, from) => ({ count: names.size, from }) };

  it('is migrated once', () => {
    const first = start({});
    expect([...first.storage.imageOf('a').cells.keys()]).toEqual(['$state']);
    expect(start(second, start(second, first)).node.stateOf('a')).toEqual({ count: 1, from: 1 });
  });

  it('halts the node if the code is older, or has no migrate', () => {
    const older = start({}, start(second));
    expect([older.node.status, older.errors]).toEqual(['halted', [expect.stringContaining('upgrade the code')]]);
    expect(start({ version: 2 }, start({})).errors).toEqual([expect.stringContaining('define a migrate')]);
  });
});
