import { expect, test } from 'vitest';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../../runtime/schema/data.js';
import { schedulerActors } from '../../../scheduler/program.js';
import { SingleNode, taskOf } from '../../../scheduler/single-node.fixture.js';
import { withNodeAdmin } from './node-admin.js';

test.each([
  ['claimed without a dispatcher', false],
  ['assigned by the dispatcher', true],
])('a node has drained only once its last attempt has ended: %s', (_, assigns) => {
  const actors = withNodeAdmin(schedulerActors(raftCoordinator.guarantees, { assigns }));
  const member = new SingleNode(raftCoordinator, ...actors);
  const { node } = member;
  member.passMs(5_000, 20);
  const task = { ...taskOf('mail'), timeoutMs: 10_000 };
  member.ask('n1/scheduler', { type: 'submit', submissionId: 'a', task } as Message);
  member.passMs(1_000, 20);
  expect(node.works).toHaveLength(1);

  node.tell('n1/admin', { type: 'shut-down', poll: 0 } as Message, { sequence: 10_000 });
  member.passMs(1_000, 20);
  expect(node.types()).not.toContain('node-drained');

  node.node.workDone(node.works[0]!.workId, { ok: true, value: null });
  member.passMs(500, 20);
  expect(node.types()).toContain('node-drained');
});
