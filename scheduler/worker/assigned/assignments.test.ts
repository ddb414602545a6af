import { expect, it } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { MAIL, Member } from '../../api-actor/member.fixture.js';
import { DEFAULT_LEASE_MS } from '../../model/fields.js';
import { OVERDUE_GRACE_MS } from '../../model/executors/work.js';
import { withHandlers } from '../../single-node.fixture.js';
import { KEYS, openKey } from '../../store/keys.js';
import { WholeNode } from '../../whole-node.fixture.js';

const ONE_TRY = { ...MAIL, timeoutMs: 60_000, retry: { ...MAIL.retry, maxAttempts: 1 } };

it('times out each unresponsive attempt at its own deadline, regardless of start order', () => {
  const member = new Member(4);
  const timeouts = [100, 3_000, 1_000, 2_000];
  const retry = { maxAttempts: 1, initialMs: 1, maxMs: 1, multiplier: 1, jitterPercent: 0 };
  timeouts.forEach((timeoutMs, n) => member.send(`s${n}`, { timeoutMs, retry }));
  member.endOldestWork();
  const [third, first, second] = member.node.works.map(({ workId }) => workId);
  member.passMs(OVERDUE_GRACE_MS + 900);
  const cancelled = [0, 200, 1_000, 1_000].map((ms) => (member.passMs(ms), [...member.node.cancelledWorks]));
  expect(cancelled).toEqual([[], [first], [first, second], [first, second, third]]);
});

it('does not start an outdated assignment that arrives after the worker has lost its lease', () => {
  let isCutOff = false;
  const held: unknown[] = [];
  const member = new WholeNode({}, (actor) =>
    withHandlers(actor, (handle, context, message) => {
      if (actor.name !== 'runner' || !isCutOff || !['watch-events', 'read-done'].includes(message.type))
        return handle(context);
      held.push(message);
    }),
  );
  isCutOff = true;
  member.request({ type: 'submit', submissionId: 'a', task: { ...MAIL, retry: { ...MAIL.retry, maxAttempts: 1 } } });
  member.passMs(20);
  member.node.advance(4_000_000);
  member.request({ type: 'cancel', executionId: 'mail=a' });
  member.passMs(500, 20);
  isCutOff = false;
  member.node.tell('n1/runner', held[0], { from: 'n1/coordinator' });
  member.passMs(100);
  expect(member.node.types()).toContain('attempt-claimed');
  expect(member.node.works).toEqual([]);
});

it.each([false, true])('does not start a reclaimed run after it has rejoined (slots changed: %s)', (hasChanged) => {
  let lostTypes: string[] = [];
  const lost: Message[] = [];
  const member = new WholeNode({}, (actor) =>
    withHandlers(actor, (handle, context, message) => {
      if (actor.name === 'runner' && lostTypes.includes(message.type)) lost.push(message);
      else handle(context);
    }),
  );
  lostTypes = ['watch-events', 'read-done'];
  member.request({ type: 'submit', submissionId: 'a', task: ONE_TRY });
  member.passMs(20);
  lostTypes = ['watch-events', 'read-done', 'lease-kept', 'lease-granted'];
  // The worker cannot register its new slot count under a lease that is about to expire.
  const isExpiring = () => JSON.stringify(member.node.observed).includes('"draining"');
  for (let step = 0; step < 400 && !isExpiring(); step++) member.passMs(10);
  expect(isExpiring()).toBe(true);
  if (hasChanged) member.node.tell('n1/runner', { type: 'offer-slots', slots: 3 });
  member.passMs(12_000, 20);
  expect(member.read(openKey('mail=a'))).toEqual([]);
  lostTypes = ['watch-events', 'read-done'];
  member.passMs(2_000, 20);
  lostTypes = [];
  const assignment = lost.find(({ type }) => type === 'watch-events');
  member.node.tell('n1/runner', assignment, { from: 'n1/coordinator' });
  member.passMs(100);
  expect(member.node.types()).toContain('attempt-claimed');
  expect(member.node.works).toEqual([]);
});

it('leaves a permanent record when it registers again after it has lost its lease', () => {
  const member = new WholeNode();
  expect(member.read(KEYS.shortLeases)).toEqual([]);
  member.node.advance(4_000_000);
  member.passMs(2_000, 20);
  expect(member.read(KEYS.shortLeases)).toMatchObject([{ leaseId: '', value: { ttlMs: DEFAULT_LEASE_MS } }]);
});

/** A member whose worker receives a response only once `isHeld` is false for it. */
function holdingResponses(isHeld: (message: Message) => boolean): WholeNode {
  const held = new Map<Message, () => void>();
  return new WholeNode({}, (actor) =>
    withHandlers(actor, (handle, context, message) => {
      if (actor.name !== 'runner') return handle(context);
      if (isHeld(message)) {
        const withTag = Object.create(context, { answerTag: { value: context.answerTag } }) as typeof context;
        return void held.set(message, () => handle(withTag));
      }
      for (const [earlier, deliver] of held) if (!isHeld(earlier) && held.delete(earlier)) deliver();
      handle(context);
    }),
  );
}

it.each([
  ['extends an attempt once', true, 0],
  ['does not extend an attempt before', false, 1],
])('a new lease %s the worker has registered under it', (_effect, isRegistered, aborted) => {
  let isHeld = false;
  const member = holdingResponses(({ type }) => isHeld && type === 'txn-done');
  member.request({ type: 'submit', submissionId: 'a', task: { ...ONE_TRY, leaseMs: 9_000 } });
  member.passMs(20);
  isHeld = !isRegistered;
  member.node.advance(4_000_000);
  member.passMs(5_100, 20);
  expect([member.node.works.length, member.node.cancelledWorks.length]).toEqual([1, aborted]);
});

it('a worker that has lost its lease starts no attempt until its new registration is confirmed', () => {
  let isHeld = false;
  const member = holdingResponses(({ type }) => isHeld && type === 'txn-done');
  isHeld = true;
  member.node.advance(4_000_000);
  member.passMs(500, 20);
  member.request({ type: 'submit', submissionId: 'a', task: ONE_TRY });
  member.passMs(3_000, 20);
  expect(member.node.types()).toContain('attempt-claimed');
  expect(member.node.works.length).toBe(0);
  isHeld = false;
  member.passMs(6_000, 20);
  expect([member.node.works.length, member.node.cancelledWorks.length]).toEqual([1, 0]);
});

it('a worker that loses its lease again gives back a waiting assignment, without using up an attempt', () => {
  let heldTypes: string[] = [];
  const member = holdingResponses(({ type }) => heldTypes.includes(type));
  const hold = (...types: string[]) => {
    heldTypes = types;
    member.passMs(1_000, 20);
  };
  member.node.advance(4_000_000);
  hold('txn-done');
  member.request({ type: 'submit', submissionId: 'a', task: ONE_TRY });
  hold('txn-done');
  // The registration is confirmed, but the worker loses its lease again before it has read the checkpoint.
  hold('read-done');
  member.node.advance(4_000_000);
  hold('txn-done', 'read-done');
  expect(member.node.types()).not.toContain('attempt-confirmed');
  hold('txn-done');
  expect(member.node.types()).toContain('attempt-confirmed');
  expect(member.node.works.length).toBe(0);
  hold();
  member.passMs(6_000, 20);
  expect([member.node.works.length, member.node.cancelledWorks.length]).toEqual([1, 0]);
});

it('a checkpoint that was read before the new registration does not start an attempt', () => {
  let isWatchCut = false;
  let readsToDeliver = 0;
  const reads: Message[] = [];
  const member = holdingResponses((message) => {
    const isCheckpoint = message.type === 'read-done' && JSON.stringify(message).includes(openKey('mail=a'));
    if (!isCheckpoint) return isWatchCut && message.type === 'watch-events';
    if (!reads.includes(message)) reads.push(message);
    return reads.indexOf(message) >= readsToDeliver;
  });
  // The worker learns of the assignment only after it has lost its lease.
  isWatchCut = true;
  member.request({ type: 'submit', submissionId: 'a', task: { ...ONE_TRY, leaseMs: 60_000 } });
  member.passMs(1_000, 20);
  member.node.advance(4_000_000);
  member.passMs(500, 20);
  expect(reads.length).toBe(2);
  const started = [1, Infinity].map((count) => {
    readsToDeliver = count;
    member.passMs(1_000, 20);
    return member.node.works.length;
  });
  expect(started).toEqual([0, 1]);
  expect(reads.length).toBe(2);
});

/** A member whose worker has received no lease response for `silentMs`, and receives no more. */
function cutOffFor(silentMs: number): WholeNode {
  let renewals = 0;
  let isCutOff = false;
  const member = new WholeNode({}, (actor) =>
    withHandlers(actor, (handle, context, { type }) => {
      const isRenewal = actor.name === 'runner' && ['lease-kept', 'lease-granted'].includes(type);
      if (isRenewal) renewals++;
      if (!isRenewal || !isCutOff) handle(context);
    }),
  );
  const before = renewals;
  for (let ms = 0; ms < MAIL.leaseMs; ms++) if (renewals === before) member.passMs(1);
  isCutOff = true;
  member.passMs(silentMs);
  return member;
}

it.each([
  { until: 'its own `leaseMs` has passed', silentMs: 800, lastsMs: 500 },
  { until: 'the longer lease expires', silentMs: 2_700, lastsMs: 300 },
])('an attempt that waits for a shorter lease runs until $until', ({ silentMs, lastsMs }) => {
  const member = cutOffFor(silentMs);
  member.node.tell('n1/scheduler', { type: 'submit', submissionId: 'a', task: { ...MAIL, leaseMs: 500 } });
  member.passMs(50);
  // This timer can be left over from an earlier attempt.
  member.node.tell('n1/runner', { type: 'review-attempts' });
  member.passMs(lastsMs - 100);
  expect([member.node.works.length, member.node.cancelledWorks.length]).toEqual([1, 0]);
  member.passMs(100);
  expect(member.node.cancelledWorks).toHaveLength(1);
});

it('a second shorter lease does not take time from an earlier attempt', () => {
  const member = cutOffFor(800);
  for (const leaseMs of [600, 1_200, 500]) {
    member.node.tell('n1/scheduler', { type: 'submit', submissionId: `s${leaseMs}`, task: { ...MAIL, leaseMs } });
    member.passMs(30);
  }
  member.node.tell('n1/runner', { type: 'review-attempts' });
  member.passMs(1_000);
  const { workId } = member.node.works[1]!;
  expect(member.node.cancelledWorks).not.toContain(workId);
  member.passMs(200);
  expect(member.node.cancelledWorks).toContain(workId);
});
