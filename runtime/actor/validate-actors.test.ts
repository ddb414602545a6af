import { expect, it } from 'vitest';
import { messages } from '../schema/schema.js';
import { actor } from './actor.js';
import { validateActors } from './validate-actors.js';

const set = messages('counter', { add: {} });
const valid = { init: () => null, on: { add() {} } };

it.each([
  [{ strat() {} }, /^actor\(counter\): strat: .*did you mean "start"/],
  [{ onRecover() {} }, /onRecover: there is no such/],
  [{ signals: { askTimeout() {} } }, /signals.askTimeout: .*did you mean "askTimedOut"/],
  [{ on: { ad() {} } }, /on.ad: counter has no such message.*did you mean "add"/],
  [{ on: { askTimedOut() {} } }, /on.askTimedOut: .*move it to signals/],
  [{ on: { add: 1 } }, /on.add must be a function/],
  [{ start: {} }, /start must be a function/],
  [{ init: undefined }, /init must be a function/],
  [{ on: undefined }, /on must be an object/],
  [{ mailbox: { capacity: 1, overflow: 'drop' } }, /mailbox.overflow must be one of/],
  [{ mailbox: { size: 1 } }, /mailbox.size: there is no such/],
  [{ supervises: { strategy: 'resume' } }, /supervises.strategy must be one of/],
])('actor() refuses %o', (mistake, message) => expect(() => actor(set, { ...valid, ...mistake })).toThrow(message));

it('actor() accepts the fields of another actor', () => {
  expect(() => actor(set, { ...actor(set, valid), start: undefined })).not.toThrow();
});

it.each([
  [{ supervison: {} }, /supervison: .*did you mean "supervision"/],
  [{ supervision: { strategy: 'restart', maxRestart: 1 } }, /supervision.maxRestart: /],
])('a root actor cannot have %o', (mistake, message) => {
  const spec = { name: 'a', definition: actor(set, valid), params: null, ...mistake };
  expect(validateActors('n1', [spec])).toMatch(message);
});
