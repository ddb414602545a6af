import { describe, expect, it } from 'vitest';
import { actor } from './actor.js';
import type { Context } from './context.js';
import { messages, t } from '../schema/schema.js';

const Counter = messages('counter', { add: { id: t.int, by: t.optional(t.int) }, reset: {} });
const counter = actor(Counter, {
  init: () => ({ total: 0 }),
  on: {
    add(context, state, { id, by }) {
      state.total += by ?? id;
      // @ts-expect-error: state has no such field
      state.sum = 1;
      // @ts-expect-error: a timer's message must be one that this actor declares
      context.setTimer('t', 1, { type: 'tick' });
    },
    // @ts-expect-error: no such message was declared
    subtract: undefined,
  },
});

/** Never called. This function only has to compile. */
export function wrongMessagesDoNotCompile(context: Context): void {
  const address = counter.at('n1', 'counter');
  context.send(address, { type: 'add', id: 1 });
  context.send('n1/anything', { type: 'whatever', x: 1 });
  // @ts-expect-error: unknown type of message
  context.send(address, { type: 'subtract', id: 1 });
  // @ts-expect-error: wrong type of field
  context.send(address, { type: 'add', id: 'one' });
  // @ts-expect-error: missing field
  context.send(address, { type: 'add' });
  // @ts-expect-error: unknown field
  context.send(address, { type: 'reset', hard: true });
  context.ask(address, { type: 'reset' }, { timeoutMs: 1 });
  // @ts-expect-error: the actor does not declare this message
  context.ask(address, { type: 'total' }, { timeoutMs: 1 });
}

describe('an invalid message', () => {
  it('is rejected at run time as well as by the compiler', () => {
    expect(Counter.check({ type: 'add', id: 1 })).toBeUndefined();
    expect(Counter.check({ type: 'subtract', id: 1 })).toBe('counter.type: unknown message type "subtract"');
    expect(Counter.check({ type: 'add', id: 'one' })).toBe('counter.add.id: expected a safe integer, got string');
    expect(Counter.check({ type: 'add' })).toBe('counter.add.id: missing');
    expect(Counter.check({ type: 'reset', hard: true })).toBe('counter.reset.hard: unknown field');
  });
});

describe('a field without a type', () => {
  const { strng } = t as unknown as { readonly strng: typeof t.string };
  it.each([
    [
      () => messages('lock', { take: { who: strng } }),
      'lock.take.who: expected a type such as t.string, got undefined',
    ],
    [() => messages('lock', { take: { who: 'text' as never } }), 'lock.take.who: expected a type'],
    [() => t.object({ who: strng }), 't.object.who: expected a type'],
    [() => t.variants({ held: { by: strng } }), 't.variants.held.by: expected a type'],
    [() => t.array(strng), 't.array: expected a type'],
    [() => t.record(strng), 't.record: expected a type'],
    [() => t.optional(strng), 't.optional: expected a type'],
    [() => t.nullable(strng), 't.nullable: expected a type'],
  ])('is reported at its declaration: %s', (declare, message) => {
    expect(declare).toThrow(message);
  });
});
