import { expect, it } from 'vitest';
import { taskOf } from '../single-node.fixture.js';
import { nextAction } from './unread-signals.js';

it('the run that an unread signal starts is durable, even if its producer did not know that', () => {
  const task = taskOf('cart');
  const value = { task, signal: { id: 'b', name: 'add', value: 1 } };
  const joined = { kind: 'range', found: [{ key: 'joined/b', value, createRevision: 1, modRevision: 1 }] };
  const ended = { state: 'SUCCEEDED', task: { ...task, durable: true } };
  expect(nextAction(ended, [joined])).toMatchObject({ request: { task: { durable: true }, signal: value.signal } });
});
