import { inspect, isDeepStrictEqual } from 'node:util';
import { deserialize, serialize } from 'node:v8';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  firstState,
  modelOf,
  picture,
  randomCommand,
  runRandomCommand,
} from '../../../props/raft/random-commands.fixture.js';
import { anyValue } from '../../../props/values.fixture.js';
import { sized } from '../../../test-support/long-run.fixture.js';
import { applyEntry, unlessLong } from './applying.js';
import { Transaction } from './drafts/transaction.js';
import { fromGraph, readSlice, toGraph, valueOf } from './graph.js';
import { newReplica } from './replica.js';
import { decode, encode } from './requests.js';
import { isComplete, nextSlice, startSlices } from './slice-writer.js';

const replicaWith = (data, hasVersion15 = true) => ({ ...newReplica(), agreed: {}, hasVersion15, data });
const apply = (replica, run, input) =>
  applyEntry({ commands: { run } }, replica, { name: 'run', ...encode(input, 'input') }, 1);
const copyOf = (value) => decode(encode(value, 'value'));
const fail = () => {
  throw new Error('no');
};

describe('random commands', () => {
  const commands = fc.array(randomCommand, { minLength: 1, maxLength: 6 });
  const options = { numRuns: sized(150, 20_000) };

  it('see and leave what they would on ordinary objects, and change nothing if they throw', async () => {
    const check = (extra, inputs) => {
      const init = () => firstState(copyOf(extra));
      const [replica, model] = [replicaWith(init()), modelOf(init)];
      for (const input of inputs) {
        const { result } = apply(replica, runRandomCommand, input);
        expect(result.thrown?.message ?? picture(decode(result))).toBe(model.run(() => copyOf(input)));
        expect(picture(replica.data)).toBe(picture(model.state()));
      }
      // This throws if a draft is left in the state.
      serialize(replica.data);
    };
    await fc.assert(fc.property(anyValue, commands, check), options);
  });

  it('do not show in a snapshot that started before them', async () => {
    const check = (earlier, later, room) => {
      const replica = replicaWith(firstState());
      for (const input of earlier) apply(replica, runRandomCommand, input);
      const expected = picture(replica.data);
      const undisturbed = startSlices(copyOf(replica.data), 'state');
      replica.saving = startSlices(replica.data, 'state');
      const objects = [];
      for (let step = 0; !isComplete(replica.saving); step++) {
        if (step < later.length) apply(replica, runRandomCommand, later[step]);
        const slice = nextSlice(replica.saving, room);
        // Members compare hashes of the slices.
        expect(slice).toEqual(nextSlice(undisturbed, room));
        readSlice(objects, slice);
      }
      expect(picture(valueOf(objects))).toBe(expected);
    };
    await fc.assert(fc.property(commands, commands, fc.integer({ min: 1, max: 20 }), check), options);
  });
});

describe('a command', () => {
  const spend = (state, _input, { notify }) => (state.cents--, notify('spent'), fail());

  it('that throws sends no notices', () => {
    const replica = replicaWith({ cents: 1 });
    expect(apply(replica, spend)).toEqual({ result: { thrown: expect.anything(), isUndone: true } });
  });

  it('that throws keeps its changes and notices before version 15', () => {
    const replica = replicaWith({ cents: 1 }, false);
    expect(apply(replica, spend)).toEqual({ result: { thrown: expect.anything() }, notice: [{ value: 'spent' }] });
    expect(replica.data).toEqual({ cents: 0 });
  });

  it('changes nothing if its result cannot be sent', () => {
    const replica = replicaWith({ cents: 1 });
    apply(replica, (state) => (state.cents--, /x/));
    expect(replica.data).toEqual({ cents: 1 });
  });

  it("can pass the state to Node's functions", () => {
    const replica = replicaWith(firstState());
    const run = (state) => [
      isDeepStrictEqual(state, firstState()),
      inspect(state.map) === inspect(firstState().map),
      Buffer.concat([state.object.c]).length,
    ];
    expect(decode(apply(replica, run).result)).toEqual([true, true, 2]);
  });

  it.each([
    ['a saved structuredClone', structuredClone],
    ['v8.serialize', (value) => deserialize(serialize(value))],
  ])('can use %s', (_name, clone) => {
    const replica = replicaWith({ count: 0, map: new Map([[1, 2]]) });
    const run = (state, input) => {
      state.count += input.pop();
      state.copy = input.length > 0 ? clone(state) : clone(state.map);
      if (input.length > 0) fail();
    };
    expect(apply(replica, run, [10, 10]).result.thrown.message).toBe('no');
    apply(replica, run, [1]);
    expect(replica.data).toEqual({ count: 1, map: new Map([[1, 2]]), copy: new Map([[1, 2]]) });
  });

  it("cannot change a module's constant through the state", () => {
    const DEFAULTS = { tags: [] };
    const replica = replicaWith({});
    apply(replica, (state) => void (state.settings = DEFAULTS));
    apply(replica, (state) => state.settings.tags.push(1));
    expect([DEFAULTS, replica.data.settings]).toEqual([{ tags: [] }, { tags: [1] }]);
  });

  it.each([
    ['drafts', () => undefined],
    ['a copy of the state', serialize],
  ])("cannot change a module's typed array through %s", (_name, first) => {
    const EMPTY = new Uint16Array(2);
    const replica = replicaWith({});
    apply(replica, (state) => void (first(state), (state.a = state.b = EMPTY)));
    apply(replica, (state) => void (state.c = EMPTY));
    apply(replica, (state) => state.a[0]++);
    const [zeros, changed] = [new Uint16Array(2), Uint16Array.of(1, 0)];
    expect([EMPTY, replica.data]).toEqual([zeros, { a: changed, b: changed, c: zeros }]);
  });

  it('sees a sealed empty array in the same way after a snapshot', () => {
    const state = Object.seal([]);
    const isFrozen = (data) => apply(replicaWith(data), (array) => Object.isFrozen(array)).result;
    expect(isFrozen(fromGraph(toGraph(state, 'state')))).toEqual(isFrozen(state));
  });

  it.each([
    ['a field', (state, value) => (state.object.a = value)],
    ['an item', (state, value) => state.array.splice(1, 0, value)],
    ['a member of a Set', (state, value) => state.set.add(value)],
  ])('is long if it stores very many new values in %s', (_name, store) => {
    const replica = replicaWith(firstState());
    const storing = (length) => () =>
      apply(replica, (state) => void store(state, { inside: new Map([[state, Array.from({ length }, () => 0)]]) }));
    expect([unlessLong(replica, storing(60_000)), replica.data]).toEqual([undefined, firstState()]);
    expect(unlessLong(replica, storing(1000))).toEqual({ result: {} });
  });

  it('can store a part of a typed array', () => {
    const replica = replicaWith({ bytes: Buffer.from('abc') });
    apply(replica, (state) => void (state.tail = state.bytes.subarray(1)));
    expect(copyOf(replica.data).tail).toEqual(Buffer.from('bc'));
  });

  it.each([
    ['object', (object) => (object.a = 1)],
    ['array', (array) => array.push(1)],
    ['array', (array) => array.shift()],
    ['map', (map) => map.set('a', 1)],
    ['map', (map) => map.clear()],
    ['set', (set) => set.delete('a')],
    ['date', (date) => date.setTime(2)],
  ])("fails if it writes to an earlier command's %s", (name, write) => {
    const replica = replicaWith(firstState());
    let kept;
    apply(replica, (state) => void (kept = state[name]));
    expect(apply(replica, () => void write(kept)).result.thrown?.message).toMatch(/^a command kept an object/);
  });

  const WRITES = [
    ['object', (object) => (object.a = 1)],
    ['array', (array) => array.push(1)],
    ['map', (map) => map.set('a', 1)],
    ['map', (map) => map.get('b').n++],
    ['set', (set) => set.delete('a')],
    ['date', (date) => date.setUTCFullYear(2000)],
  ];

  it.each(WRITES)('fails if it writes to a new %s that an earlier command has stored', (name, write) => {
    for (const first of [() => undefined, serialize]) {
      const [replica, kept] = [replicaWith({}), firstState()];
      apply(replica, (state) => void (first(state), (state.kept = kept)));
      expect(apply(replica, () => void write(kept[name])).result.thrown?.fields.name).toBe('TypeError');
    }
  });

  it("can store and return a module's constant again, with its own locks", () => {
    const constant = () => firstState([Object.seal({ a: 1 }), Object.freeze([1]), Object.assign([], { 2: 1 })]);
    const [replica, kept] = [replicaWith({}), constant()];
    for (let n = 0; n < 2; n++) {
      const { result } = apply(replica, (state) => (state.kept = kept));
      expect([picture(decode(result)), picture(replica.data.kept)]).toEqual([picture(constant()), picture(constant())]);
      expect(apply(replica, ({ kept: { object } }) => void (object.a[0].a++, object.a[2].push(1))).result).toEqual({});
      for (const [name, write] of WRITES)
        expect(apply(replica, (state) => void write(state.kept[name])).result).toEqual({});
    }
  });

  it.each([
    ['splice', ({ array }) => array.splice(500, 1, 'a', 'b').length, 1],
    ['indexOf', ({ array }) => array.indexOf(array.at(-1)), 999],
    ['includes', ({ array }) => (array.push(1), array.includes(2)), false],
    ['isSupersetOf', ({ set }) => set.isSupersetOf(new Set([1])), false],
    ['intersection', ({ set }) => set.intersection(new Set([1])).size, 0],
  ])('makes no draft of the items that %s passes', (_name, run, expected) => {
    const items = Array.from({ length: 1000 }, () => ({}));
    const viewOf = vi.spyOn(Transaction.prototype, 'viewOf');
    onTestFinished(() => viewOf.mockRestore());
    expect(apply(replicaWith({ array: items, set: new Set(items) }), run).result).toEqual({ value: expected });
    expect(viewOf.mock.calls.length).toBeLessThan(10);
  });

  it.each([false, true])('reads no part of the state that it does not touch (throws: %s)', (throws) => {
    let reads = 0;
    const watched = (object) => Object.defineProperty(object, 500, { enumerable: true, get: () => reads++ });
    const numbers = Array.from({ length: 1000 }, (_, n) => n);
    const map = Object.assign(new Map(numbers.entries()), { [Symbol.iterator]: fail, entries: fail, keys: fail });
    const replica = replicaWith({ object: watched({ ...numbers }), array: watched([...numbers]), map });
    const { result } = apply(replica, (state) => {
      delete state.object[1];
      state.object.copy = structuredClone([state.object[2]]);
      state.map.delete(1);
      state.map.set(1, state.array.pop());
      // The array's own `shift` reads every item, but only a commit calls it.
      if (throws) fail(state.array.shift());
    });
    expect([reads, result.thrown?.message]).toEqual([0, throws ? 'no' : undefined]);
  });
});
