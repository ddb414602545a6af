import { expect, it } from 'vitest';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { withCoordinatorHandlers } from '../single-node.fixture.js';
import { Member, SLOTS } from './member.fixture.js';

it('reports a cancellation that conflicts every time as unavailable, and not as refused', () => {
  let conflicts = false;
  const coordinator = withCoordinatorHandlers(raftCoordinator, (handle, context, message) => {
    if (!conflicts || message.type !== 'txn' || context.sender !== 'n1/scheduler') return handle(context);
    const { requestId } = message;
    context.answer(context.replyTo(), { type: 'txn-done', requestId, succeeded: false, revision: 1, results: [] });
  });
  const member = new Member(SLOTS, {}, coordinator);
  member.send('one');
  member.passMs(100);
  const cancel = () => member.ask('n1/scheduler', { type: 'cancel', executionId: member.running[0] });
  conflicts = true;
  expect(cancel()).toMatchObject({ type: 'scheduler-failed', error: 'unavailable' });
  conflicts = false;
  expect(cancel()).toMatchObject({ type: 'cancelled' });
});
