import { expect, test } from 'vitest';
import { taskOf } from '../single-node.fixture.js';
import type { TaskDefinition } from '../model/task.js';
import { KEYS } from '../store/keys.js';
import { WholeNode } from '../whole-node.fixture.js';

const URGENT = { ...taskOf('urgent'), priority: 9 };
const REJECTED = { type: 'rejected', reason: expect.stringContaining('use the coordinator raft, lease or etcd') };

test('a priority needs a dispatcher', () => {
  const request = { type: 'submit', submissionId: 'one', task: URGENT } as const;
  const node = new WholeNode({ slots: 0 });
  expect(node.request(request)).toMatchObject({ type: 'accepted' });
  expect(node.read(KEYS.queued)).toHaveLength(1);
  expect(new WholeNode({ assigns: false }).request(request)).toMatchObject(REJECTED);
});

test('rejects a retry whose new definition needs a dispatcher', () => {
  const node = new WholeNode({ assigns: false });
  const retry = (task: TaskDefinition) =>
    node.request({ type: 'retry-run', executionId: `${task.id}=1`, submissionId: '2', task });
  expect(retry(URGENT)).toMatchObject(REJECTED);
  expect(retry(taskOf('plain'))).toMatchObject({ type: 'not-retried' });
});
