import { expect, test } from 'vitest';
import type { CoordinatorError } from '../../../protocols/coordinator/index.js';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import type { Transaction } from '../../../protocols/recipes/client/client.js';
import { withCoordinatorHandlers } from '../../single-node.fixture.js';
import { KEYS, pausedTaskKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { Dispatching } from '../dispatching.fixture.js';

/**
 * Submits two runs with a limit of 1. The first requests that assign the older run fail with `errors`, and so do their
 * retries. Returns the assignments that the dispatcher sent, as indexes of distinct transactions.
 */
function sentAfter(errors: readonly CoordinatorError[]): readonly number[] {
  const sent = new Map<string, string>();
  const coordinator = withCoordinatorHandlers(raftCoordinator, (handle, context, message) => {
    const { requestId, then = [] } = message as unknown as { requestId: string; then?: unknown };
    const writes = JSON.stringify(then);
    if (message.type !== 'txn' || !writes.includes(KEYS.work)) return handle(context);
    sent.set(requestId, writes);
    const error = errors[[...sent.keys()].indexOf(requestId)];
    if (error === undefined) return handle(context);
    const failure = { type: 'failed', error, detail: '' };
    context.reply(failure);
  });
  const cluster = new Dispatching(coordinator);
  cluster.announce('w', 9);
  cluster.submit('call', { limit: { key: 'api', atOnce: 1 } }, 2);
  expect(cluster.assigned(11_000 * errors.length)).toHaveLength(1);
  const distinct = [...new Set(sent.values())];
  return [...sent.values()].map((writes) => distinct.indexOf(writes));
}

test('an assignment with an unknown outcome keeps its slot while its resends do not reach the store', () => {
  expect(sentAfter(['unknown', 'unavailable', 'unavailable'])).toEqual([0, 0, 0, 0]);
});

test('an assignment that never reached the store frees its slot', () => {
  expect(sentAfter(['unavailable'])).toEqual([0, 1]);
});

test('an invalid assignment frees its slot, even after a timeout', () => {
  expect(sentAfter(['unknown', 'invalid'])).toEqual([0, 0, 1]);
});

test.each(['paused', 'invalid'])('a delayed assignment cannot exceed the limit after its resend was %s', (reason) => {
  let delayed: (Transaction & { requestId: string }) | undefined;
  let isDelivered = false;
  const coordinator = withCoordinatorHandlers(raftCoordinator, (handle, context, message) => {
    const request = message as unknown as NonNullable<typeof delayed>;
    if (message.type !== 'txn' || isDelivered || !JSON.stringify(request.then).includes(`${KEYS.work}w/first`))
      return handle(context);
    delayed ??= request;
    const isResend = request.requestId !== delayed.requestId;
    if (isResend && reason === 'paused') return handle(context);
    const failure = { type: 'failed', error: isResend ? 'invalid' : 'unknown', detail: '' };
    context.reply(failure);
  });
  const cluster = new Dispatching(coordinator);
  const limit = { key: 'api', atOnce: 1 };
  cluster.announce('w', 9);
  // A run that has been paused before is in its own queue, so another pause does not rewrite it.
  cluster.write([put(pausedTaskKey('first'), {})]);
  cluster.submit('first', { limit });
  expect(cluster.assigned()).toEqual([]);
  cluster.write([{ kind: 'delete', key: pausedTaskKey('first') }]);
  expect(cluster.assigned()).toEqual([]);
  cluster.write([put(pausedTaskKey('first'), {})]);
  cluster.submit('second', { limit });
  expect(cluster.assigned(12_000)).toEqual(['w/second']);

  isDelivered = true;
  cluster.write([{ kind: 'delete', key: pausedTaskKey('first') }]);
  cluster.write([{ kind: 'txn', compare: delayed!.compare, then: delayed!.then, else: [] }]);
  expect(cluster.assigned()).toEqual(['w/second']);
});
