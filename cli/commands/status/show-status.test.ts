import { expect, it } from 'vitest';
import { describeLoad, describeStatus } from './show-status.js';

const status = {
  node: 'n2',
  incarnation: 3,
  version: 14,
  coordinator: 'raft',
  plannerToken: 17,
  role: 'leader',
  connectedTo: ['n1'],
};

it('describes a node in one line', () => {
  expect(describeStatus(status)).toBe(
    'n2: coordinated by raft, leader, active planner, cluster version 14, started 3 times',
  );
  expect(describeStatus({ ...status, role: '', plannerToken: null, incarnation: 1 })).toBe(
    'n2: coordinated by raft, cluster version 14, started once',
  );
  expect(describeStatus({ ...status, plannerToken: null, incarnation: 1_797_886_653 })).toBe(
    'n2: coordinated by raft, leader, cluster version 14',
  );
});

it('names the role of every Raft member, even if it has never changed', () => {
  const member = { ...status, role: '', plannerToken: null, members: ['n1', 'n2'] };
  expect(describeStatus(member)).toContain('raft, follower, cluster');
  expect(describeStatus({ ...member, role: 'follower', learners: ['n2'] })).toContain('raft, learner, cluster');
  expect(describeStatus({ ...member, members: ['n1'] })).toContain('raft, cluster');
});

it('describes the store and the backlog unless they are negligible', () => {
  const capacity = { used: 6e6, limit: 8e6, unit: 'bytes' } as const;
  expect(describeLoad({ capacity, backlogAgeMs: 180_000 })).toEqual([
    'store: 75% full (6 of 8 MB)',
    'backlog: the oldest due run has waited 3 min',
  ]);
  expect(describeLoad({ capacity: { ...capacity, used: 900 }, backlogAgeMs: 20 })).toEqual([]);
});
