import { expect, test } from 'vitest';
import type { TaskDefinition } from '../model/task.js';
import { taskOf } from '../single-node.fixture.js';
import { WholeNode } from '../whole-node.fixture.js';
import type { SchedulerRequest } from '../requests/messages.js';

const executor = {
  kind: 'http',
  method: 'GET',
  url: 'service://billing',
  headers: {},
  body: '',
  done: ['2xx'],
} as const;
const { retry, timeoutMs, leaseMs, simulate } = taskOf('a');
const step = { id: 's', after: [], when: 'succeeded', executor, retry, timeoutMs, leaseMs, simulate } as const;
const FIELDS: readonly Partial<TaskDefinition>[] = [
  { attributes: {} },
  { rollout: { name: 'a', stable: 'v1', versions: [{ name: 'v2', executor, weight: 1 }], rollBack: null } },
  { dedupeKey: 'k', dedupeForMs: 1 },
  { limit: { key: 'k', retryBudget: { percent: 1, floor: 1, perMs: 1_000 } } },
  { executor },
  { executor: { kind: 'workflow', steps: [step] }, retry: { ...retry, maxAttempts: 1 } },
];
const REQUESTS: readonly SchedulerRequest[] = [
  ...FIELDS.map((fields) => ({ type: 'submit', submissionId: '1', task: { ...taskOf('a'), ...fields } }) as const),
  { type: 'change-version', name: 'a', version: 'v2', change: 'roll-back', force: true },
  { type: 'instances' },
];

test('rejects rollouts, retry budgets, expiring keys and services without a dispatcher', () => {
  const node = new WholeNode({ assigns: false });
  for (const request of REQUESTS)
    expect(node.request(request)).toMatchObject({
      type: 'rejected',
      reason: expect.stringContaining('raft, lease or etcd'),
    });
});
