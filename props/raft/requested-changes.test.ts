import { expect, test } from 'vitest';
import { violationOf, type Observed } from '../scheduler/observations.fixture.js';
import { changesDoWhatWasAsked } from './requested-changes.js';

const ALL = ['n1', 'n2', 'n3'];
const JOINT = { voters: ['n1', 'n2'], outgoing: ALL };
const DEMOTED = { voters: ['n1', 'n2'], learners: ['n3'] };
const REMOVED = { voters: ['n1', 'n2'] };

const leads = (node: string, term: number): Observed => [node, 0, 'raft-became-leader', { term }];

function configured(node: string, index: number, parts: Record<string, string[]>): Observed {
  return [node, 0, 'raft-configured', { index, outgoing: [], learners: [], ...parts }];
}

/** In term 2, n1 demotes n3 through a joint configuration at index 5. */
function afterDemotion(...later: Observed[]) {
  const changes = [{ change: 'add-learner', node: 'n3' }];
  return violationOf(changesDoWhatWasAsked(), [
    configured('n1', 1, { voters: ALL }),
    leads('n1', 2),
    configured('n1', 5, JOINT),
    ['admin', 0, 'change-completed', { id: 'c', done: true, index: 5, transition: 'joint', changes }],
    ...later,
  ]);
}

test('a demoted voter must be a learner when the joint configuration ends', () => {
  expect(afterDemotion(configured('n1', 6, DEMOTED))).toBeUndefined();
  expect(afterDemotion(configured('n1', 6, REMOVED))).toContain('n3 is not a learner');
});

test('every leader that ends the joint configuration is checked', () => {
  const again = [configured('n2', 5, JOINT), leads('n2', 3), configured('n2', 7, REMOVED)];
  expect(afterDemotion(configured('n1', 6, DEMOTED), ...again)).toContain('n3 is not a learner');
});

test('a later change is not mistaken for an entry that its leader never reported', () => {
  expect(afterDemotion(configured('n2', 6, DEMOTED), leads('n2', 3), configured('n2', 8, REMOVED))).toBeUndefined();
});

test('an overwritten entry of an earlier leader does not end the joint configuration', () => {
  const overwritten = [configured('n2', 1, { voters: ALL }), leads('n2', 1), configured('n2', 6, REMOVED)];
  expect(afterDemotion(...overwritten, configured('n1', 7, DEMOTED))).toBeUndefined();
});
