import { expect, test } from 'vitest';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../../runtime/schema/data.js';
import { exampleRun, intercepted, taskOf } from '../../single-node.fixture.js';
import { lastPartOf } from '../../store/keys.js';
import { orderQueueOf } from '../../store/order-keys.js';
import { putInPlace } from '../../store/places.js';
import { Member } from '../member.fixture.js';

test.each([
  ['without a namespace', 'mail', {}, 'b'],
  ['in a namespace', 'acme:mail', {}, 'b'],
  ['under a quota', 'acme:mail', { open: 1_000 }, 'c'],
])('a group that is split between two batches keeps its order %s', (_where, id, quota, splitKey) => {
  let delayed: string | undefined = `${splitKey}-1`;
  const isLost = (message: Message): boolean =>
    message.type === 'txn' && JSON.stringify(message).includes(`=${delayed}"`);
  const member = new Member(0, {}, intercepted(raftCoordinator, isLost));
  member.ask('n1/scheduler', { type: 'set-quota', namespace: 'acme', quota } as Message);
  const taskWith = (orderKey: string) => ({ ...taskOf(id), orderKey, route: { labels: ['nobody-has-this'] } });
  const idsOf = (key: string): string[] => Array.from({ length: 49 }, (_, n) => `${key}-${n}`);
  // The first run of each key is written alone. A later batch ends in the middle of the group of `splitKey`.
  for (const key of ['a', 'b', 'c']) {
    for (const submissionId of idsOf(key))
      member.node.tell('n1/scheduler', { type: 'submit', submissionId, task: taskWith(key) } as Message);
  }
  member.passMs(100);
  // Another member's run conflicts with the group's first half, and is gone before a delayed second half arrives.
  member.write(putInPlace({ ...exampleRun(`${id}=other`, 'PENDING', 9e12), task: taskWith(splitKey) }, 1, 0));
  delayed = `${splitKey}-48`;
  member.passMs(3_000, 20);
  member.ask('n1/scheduler', { type: 'cancel', executionId: `${id}=other` } as Message);
  delayed = undefined;
  member.passMs(6_000, 20);
  const queued = member.read(orderQueueOf(taskWith(splitKey))!).map(({ key }) => lastPartOf(key));
  expect(queued).toEqual(idsOf(splitKey).map((submissionId) => `${id}=${submissionId}`));
});
