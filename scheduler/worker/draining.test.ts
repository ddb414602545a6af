import { expect, it } from 'vitest';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { Member } from '../api-actor/member.fixture.js';
import { intercepted } from '../single-node.fixture.js';
import { KEYS } from '../store/keys.js';

/** A member whose writes under `prefix` are lost while `isLosing` is set. */
function losing(prefix: string, assigns: boolean): { member: Member; writes: { isLosing: boolean } } {
  const writes = { isLosing: false };
  const coordinator = intercepted(raftCoordinator, (sent) => writes.isLosing && JSON.stringify(sent).includes(prefix));
  return { member: new Member(1, { assigns }, coordinator), writes };
}

function expectGivenBack(member: Member): void {
  member.passMs(2_500, 20);
  expect(member.running).toEqual([]);
  expect(JSON.stringify(member.node.observed)).toContain('"outcome":"handed-over"');
}

it('a draining worker gives back a claim that was in flight', () => {
  const { member, writes } = losing(KEYS.claims, false);
  writes.isLosing = true;
  member.send('a', { leaseMs: 10_000 });
  member.passMs(500, 20);
  member.ask('n1/worker', { type: 'drain' });
  writes.isLosing = false;
  expectGivenBack(member);
});

it('a draining worker gives back a run that was assigned before the dispatcher knew', () => {
  const { member, writes } = losing('"slots":0', true);
  writes.isLosing = true;
  member.ask('n1/runner', { type: 'drain' });
  member.send('a');
  writes.isLosing = false;
  expectGivenBack(member);
});
