import { expect, test } from 'vitest';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import { putLoan } from '../../capacity/loans.js';
import type { RunRecord } from '../../model/run/records.js';
import { exampleRun } from '../../single-node.fixture.js';
import { childrenPrefix, orderLockOf } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { orderQueueOf } from '../../store/order-keys.js';
import { putInPlace } from '../../store/places.js';
import { Dispatching } from '../dispatching.fixture.js';

const CAPACITY_BYTES = 10_000;
const RUNS = 201;

const sleeping = (id: string): RunRecord => exampleRun(id, 'PENDING', 9e12);

function ordered(id: string): RunRecord {
  const run = exampleRun(id, 'PENDING', 1);
  return { ...run, task: { ...run.task, orderKey: 'key' } };
}

test.each([
  { kind: 'child', index: 100 },
  { kind: 'step', index: 200 },
])("the reserve goes to the run that blocks a borrower's $kind number $index", ({ kind, index }) => {
  const node = new Dispatching({
    ...raftCoordinator,
    memberActors: (id, cluster) => raftCoordinator.memberActors(id, cluster, { maxStateBytes: CAPACITY_BYTES }),
  });
  const borrower = sleeping('borrower=1');
  const blocker: RunRecord = { ...ordered('blocker=1'), holdsOrderKey: true };
  const ids = Array.from({ length: RUNS }, (_, at) => `${kind === 'step' ? 'borrower=1+' : 'child='}${1000 + at}`);
  const awaited = ids.map((id, at) => (at === index ? ordered(id) : sleeping(id)));
  const runs = [borrower, blocker, exampleRun('unrelated=1', 'PENDING', 0), ...awaited];
  node.write([
    putLoan(borrower, 'task', CAPACITY_BYTES),
    put(orderLockOf(orderQueueOf(blocker.task)!), blocker.executionId),
    ...runs.flatMap((run) => putInPlace(run, 1, 0)),
    ...(kind === 'child' ? ids.map((id) => put(childrenPrefix(borrower.executionId) + id, id)) : []),
  ]);
  // The new leader reads the store's size before it assigns a run.
  node.takeOver();
  node.announce('w', 2);
  expect(node.assigned(2_000)).toEqual(['w/blocker']);
});
