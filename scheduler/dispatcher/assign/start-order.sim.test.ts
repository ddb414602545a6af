import { expect, test } from 'vitest';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../../runtime/schema/data.js';
import { MAIL, Member } from '../../api-actor/member.fixture.js';
import { exampleRun, withCoordinatorHandlers } from '../../single-node.fixture.js';
import { KEYS, workerKey } from '../../store/keys.js';
import { isAbsent, put } from '../../store/operations.js';
import { putInPlace } from '../../store/places.js';

const NOOP = 'function noop';
const OTHER = 'function other';

/** A worker registers a handler while the dispatcher handles a stored run. Returns the runs in assignment order. */
function assignmentOrder(types: readonly string[], fields: object, submitMs: number): string[] {
  const member = new Member(0);
  member.node.tell('n1/sessions', { type: 'probe', probeId: 'p' } as Message);
  const { session } = member.node.sent.at(-1)!.message as Message & { session: string };
  const registration = (offered: readonly string[]) =>
    put(workerKey('@w'), { session, slots: 9, offer: { types: offered }, host: { node: 'n1', session } });
  member.write([registration(types)]);
  const task = { ...MAIL, ...fields };
  const write = (requestId: string, then: readonly object[]) =>
    member.node.tell('n1/coordinator', { type: 'txn', requestId, compare: [], then, else: [] } as Message);
  write('old', putInPlace({ ...exampleRun('mail=old', 'PENDING', 1), task }, 1, 0));
  for (let ms = 0; ms < 10; ms++) {
    member.node.advance(1_000);
    if (ms === 0) write('handler', [registration([NOOP, OTHER])]);
    if (ms === submitMs) member.node.tell('n1/scheduler', { type: 'submit', submissionId: 'new', task } as Message);
    member.node.advance(0);
    // Writes commit one at a time, so that the dispatcher acts between any two of them.
    const { storage } = member.node;
    storage.sync(Math.min(storage.lastLsn, storage.durableLsn + 1));
  }
  member.passMs(300, 10);
  const started = member.node.observed.map(
    ({ observation }) => observation as { state?: string; executionId?: string },
  );
  return started.filter(({ state }) => state === 'RUNNING').map(({ executionId }) => executionId!);
}

test.each([
  ['its assignment is rejected', [NOOP], {}],
  ['its assignment from a queue is rejected', [NOOP], { priority: 7 }],
  ['it is set aside', [OTHER], {}],
])('a stored run starts before a new one, although %s', (_name, types, fields) => {
  for (const submitMs of [1, 2, 3, 4, 8])
    expect.soft(assignmentOrder(types, fields, submitMs), `after ${submitMs} ms`).toEqual(['mail=old', 'mail=new']);
});

// Across a power of two, `nowMs + 100` can be larger than the clock's reading 100 ms later.
test('a queued run starts after a failed assignment, however the end of its retry delay is rounded', () => {
  let failureUs = 8_150_000;
  while (failureUs / 1000 + 100 <= (failureUs + 100_000) / 1000) failureUs++;
  let isRejected = false;
  const coordinator = withCoordinatorHandlers(raftCoordinator, (handle, context, message) => {
    if (isRejected || message.type !== 'txn' || !JSON.stringify(message).includes(KEYS.work)) return handle(context);
    isRejected = true;
    message.compare = [...message.compare, isAbsent(KEYS.clusterVersion)];
    handle(context);
  });
  const member = new Member(1, {}, coordinator);
  member.passMs(1_000, 20);
  member.node.advance(failureUs - member.node.nowUs);
  const run = { ...exampleRun('mail=1', 'PENDING', 1), task: { ...MAIL, priority: 7 } };
  const then = putInPlace(run, 1, 0);
  member.node.tell('n1/coordinator', { type: 'txn', requestId: 'r', compare: [], then, else: [] } as Message);
  member.skipMs(2_000);
  expect([isRejected, member.running]).toEqual([true, ['mail=1']]);
});
