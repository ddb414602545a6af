import { expect, it } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { MAIL, Member } from '../../api-actor/member.fixture.js';
import { PREFETCH_WAIT_MS } from '../../worker/assigned/prefetch.js';
import { KEYS } from '../../store/keys.js';

function reserve(member: Member, ...executionIds: string[]): Message | undefined {
  return member.ask('n1/dispatcher', { type: 'reserve-slots', executionIds, waitMs: 0 } as Message);
}

it('a run gets only one slot, even if it is named repeatedly or in several requests', () => {
  const member = new Member(8);
  expect(reserve(member, 'mail=a', 'mail=a', 'mail=b')).toMatchObject({ reserved: [{ count: 2 }], heldBack: [1] });
  expect(reserve(member, 'mail=b', 'mail=c')).toMatchObject({ reserved: [{ count: 1 }], heldBack: [0] });
});

/** Overbooks the worker's only slot: the dispatcher releases the first reservation while its run is being written. */
function overbooked(): Member {
  const member = new Member(1);
  const task = { ...MAIL, timeoutMs: 60_000, retry: { ...MAIL.retry, maxAttempts: 1 } };
  const messages = [
    ['n1/scheduler', { type: 'submit', submissionId: 'a', task }],
    ['n1/dispatcher', { type: 'slot-unused', executionId: 'mail=a' }],
    ['n1/scheduler', { type: 'submit', submissionId: 'b', task }],
  ] as const;
  messages.forEach(([to, message], n) => {
    member.node.tell(to, message, { sequence: 10_000 + n });
    member.node.advance(0);
  });
  member.passMs(20);
  expect(member.read(KEYS.work)).toHaveLength(2);
  return member;
}

it.each([0, 2 * PREFETCH_WAIT_MS])(
  'an overbooked worker runs its attempts sequentially when the first takes %i ms',
  (ms) => {
    const member = overbooked();
    member.passMs(ms);
    expect(member.running).toEqual(['mail=a']);
    member.endOldestWork();
    expect(member.running).toEqual(['mail=b']);
  },
);

it('an attempt waiting at an overbooked worker starts as soon as the worker has more slots', () => {
  const member = overbooked();
  member.node.tell('n1/runner', { type: 'offer-slots', slots: 2 } as Message, { correlation: 7 });
  member.node.advance(0);
  expect(member.running).toEqual(['mail=a', 'mail=b']);
});

it.each([
  [{ type: 'offer-slots', slots: 0 }, []],
  [{ type: 'drain' }, []],
])('a worker that receives %j while an assignment is in flight runs %j', (message, running) => {
  const member = new Member(1);
  member.node.tell('n1/scheduler', { type: 'submit', submissionId: 'a', task: MAIL } as Message);
  // The assignment reaches the log and waits for the disk sync.
  for (let ms = 0; ms < 5; ms++) member.node.advance(1_000);
  expect(member.claimed).toBe(0);
  member.ask('n1/runner', message);
  member.passMs(20);
  expect([member.claimed, member.running]).toEqual([1, running]);
});
