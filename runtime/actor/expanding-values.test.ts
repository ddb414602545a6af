import { describe, expect, it } from 'vitest';
import { PlainEncoder } from '../codec/plain-encoder.js';
import { copyIfPlain, findNotPlain, toPlain, type Plain } from '../schema/data.js';
import { messages } from '../schema/schema.js';
import { stateToPlain } from '../schema/state-image.js';
import { actor } from './actor.js';
import type { Context } from './context.js';
import { HandDrivenNode } from './hand-driven-node.fixture.js';
import { validateActors } from './validate-actors.js';

function nested(levels: number, wrap: (inner: Plain) => Plain): Plain {
  let value: Plain = null;
  for (let level = 0; level < levels; level++) value = Object.freeze(wrap(value));
  return value;
}

// Each value is only a little over its limit, so that a missing check fails the test instead of exhausting the heap.
const SPARSE: Plain = Object.assign([], { 4_200_000: 'a mug' });
const SHARED = nested(13, (inner) => [inner, inner, ...Array<Plain>(600).fill(0)]);
const repeated = (mebibytes: number): Plain => Array<Plain>(mebibytes).fill('x'.repeat(2 ** 20));
const DEEP = nested(1001, (inner) => [inner]);

/** What an actor's call throws, or ''. */
function errorOf(act: (context: Context) => unknown): string {
  let message = '';
  const tick = (context: unknown): void => {
    try {
      act(context as Context);
    } catch (error) {
      message = (error as Error).message;
    }
    // The turn's effects are dropped, so that nothing encodes a value that was wrongly accepted.
    throw new Error('done');
  };
  const definition = actor(messages('probe', { tick: {} }), { init: () => ({}), on: { tick } });
  new HandDrivenNode([{ name: 'a', definition, params: null }]).tell('n1/a', { type: 'tick' });
  return message;
}

const CALLS: Readonly<Record<string, (value: Plain) => string | undefined>> = {
  send: (value) => errorOf((context) => context.send('n2/b', { type: 'x', value })),
  observe: (value) => errorOf((context) => context.observe({ type: 'x', value })),
  startWork: (value) => errorOf((context) => context.startWork('x', value)),
  put: (value) => errorOf((context) => context.storage.put('x', value)),
  save: (value) => errorOf((context) => context.save(new Map([['x', value]]))),
  params: (value) => validateActors('n1', [{ name: 'a', params: value }]),
  validation: (value) => findNotPlain(value),
  'a request': (value) => (toPlain({ none: undefined, value }, 'message') as { reason?: string }).reason,
};

describe.each(Object.entries(CALLS))('%s', (_name, call) => {
  it.each([
    ['a sparse array', SPARSE, /sparse array of length 4200001, and the limit is 4194304 empty items/],
    ['shared objects', SHARED, /shared object .* limit for such a copy is 32 MiB or 10 times/],
    ['a repeated string', repeated(2049), /limit for all its strings and bytes is (256|2048) MiB/],
    ['deep nesting', DEEP, /the limit is 64 levels|more than 1000 levels deep/],
  ])('refuses %s, and names the limit', (_what, value, message) => expect(call(value)).toMatch(message));
});

it('accepts a large value that does not expand, and some sharing', () => {
  const bytes = new Uint8Array(12 * 2 ** 20);
  for (const value of [[bytes, bytes, bytes], repeated(255), Array<Plain>(1000).fill(Array<Plain>(1000).fill(0))]) {
    expect(findNotPlain(value)).toBeUndefined();
    expect(copyIfPlain(value)).toHaveLength((value as Plain[]).length);
  }
  expect(toPlain(Object.assign([], { 2: 'a mug' }), 'orders')).toEqual({ ok: true, value: [null, null, 'a mug'] });
});

it('lets storage take longer strings than a message, and the deepest state', () => {
  expect(CALLS['send']?.(repeated(257))).toMatch(/256 MiB/);
  expect([CALLS['put']?.(repeated(257)), CALLS['save']?.(repeated(257))]).toEqual(['', '']);
  const image = stateToPlain(nested(1000, (inner) => new Map([['x', inner]]) as never));
  expect(new PlainEncoder().encode(image).length).toBeGreaterThan(1000);
});

it('stops encoding at the size of a frame', () => {
  expect(() => new PlainEncoder().encode(repeated(3), 2 ** 21)).toThrow('exceeds 2097152 bytes');
  expect(new PlainEncoder().encode([1, 2, 3], 4)).toHaveLength(4);
});
