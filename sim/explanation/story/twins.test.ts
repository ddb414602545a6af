import { expect, it } from 'vitest';
import { changesBetween } from '../state/state-changes.js';
import type { TurnEvent } from './story-event.js';
import { subjectsOf } from '../../properties/subjects.js';
import { findTwin } from './twins.js';

const before = { round: 1, applied: 5, requests: { a: 1 } };
const states = new Map([
  ['n1:7', { actor: 'log', before, after: { round: 9, applied: 6, requests: { a: 1, b: 2 } } }],
  ['n2:4', { actor: 'log', before, after: { round: 1, applied: 6, requests: { b: 2 } } }],
]);

function applied(node: string, step: string, isViolation: boolean): TurnEvent {
  const { after } = states.get(step)!;
  const place = { node, step, atUs: 1, actor: 'log', from: 'n3/log', cause: '', sent: [], isDone: true };
  return {
    kind: 'turn',
    atUs: 1,
    turn: { ...place, kind: 'message', type: 'append', message: { type: 'append' } },
    observations: [{ type: 'applied', index: 6 }],
    isViolation,
    changes: changesBetween({ ...before, requests: {} }, after).filter(({ path }) => path !== 'round'),
  };
}

const events = [applied('n1', 'n1:7', false), applied('n2', 'n2:4', true)];

it('compares the two actors that a violation names, only on paths that the violating step changed', () => {
  const subjects = subjectsOf('n1 and n2 differ up to index 6', ['n1', 'n2', 'n3']);
  expect(findTwin(events, subjects, states)).toEqual({
    step: 'n1:7',
    differences: [{ path: 'requests.a', before: 1, after: undefined }],
  });
});

it('compares nothing if only one node is named or the observations differ', () => {
  const one = subjectsOf('n2 lost index 6', ['n1', 'n2', 'n3']);
  expect(findTwin(events, one, states)).toBeUndefined();
  const other = subjectsOf('n1 and n2 differ up to index 7', ['n1', 'n2', 'n3']);
  expect(findTwin(events, other, states)).toBeUndefined();
});
