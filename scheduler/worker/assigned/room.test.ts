import { expect, it } from 'vitest';
import type { Coordinator } from '../../../protocols/coordinator/index.js';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import { MAIL } from '../../api-actor/member.fixture.js';
import { DurableMember, ORDER } from '../../durable/durable-member.fixture.js';
import type { WorkInput } from '../../model/executors/work.js';
import { durableType, functionType } from '../../model/routing/offer.js';
import type { SchedulerRequest } from '../../requests/messages.js';
import { deleteJournal } from '../../store/journal.js';
import { childrenPrefix, KEYS } from '../../store/keys.js';
import { put } from '../../store/operations.js';

const LARGE = 'x'.repeat(20_000);
const STEP = { kind: 'append', at: 0, records: [LARGE] } as const;
const SMALL_STORE: Coordinator = {
  ...raftCoordinator,
  memberActors: (node, cluster) => raftCoordinator.memberActors(node, cluster, { maxStateBytes: 100_000 }),
};

/** A member whose store has filled up while the runs `a`, `b` and `c` were running. */
function fullMember() {
  const member = new DurableMember(3, {}, SMALL_STORE);
  const [a, b, c] = [member.start('a'), member.start('b'), member.start('c')];
  member.write([put('ballast', LARGE.repeat(5))]);
  return { member, a, b, c };
}

it('one run borrows the reserve, and a signal or a cancellation lets the others pass it', () => {
  const { member, a, b, c } = fullMember();
  for (const work of [a, b, c]) {
    expect(member.call(work, { ...STEP, canYield: true })()).toMatchObject({ shortage: { mustYield: true } });
    member.end(work, { kind: 'suspended', seen: 0, untilMs: 0 });
  }
  member.passMs(1_000, 20);
  expect(member.running).toEqual(['order=a']);
  member.signal('order=b', 'approved');
  member.request({ type: 'cancel', executionId: 'order=c' });
  member.passMs(1_000, 20);
  expect(member.running).toEqual(['order=a', 'order=b', 'order=c']);
  for (const id of member.running) member.finish(member.attemptOf(id)!, { ok: true, value: null });
  expect(member.read(KEYS.loans)).toEqual([]);
});

it.each([
  ['new', 'new', undefined],
  ['sleeping', 'timer', 2_000],
])('a %s run that was admitted at an outdated size waits for the account %s', (_kind, account, sleepMs) => {
  const member = new DurableMember(1, {}, SMALL_STORE);
  const task = { ...ORDER, timeoutMs: 60_000 };
  for (const id of sleepMs === undefined ? [] : ['b', 'c']) {
    const work = member.start(id, task);
    member.end(work, { kind: 'suspended', seen: 0, untilMs: member.show(work.executionId).createdMs + sleepMs! });
  }
  const a = member.start('a', task);
  for (const id of sleepMs === undefined ? ['b', 'c'] : []) member.start(id, task);
  member.passMs(3_000, 20);
  // The dispatcher gets no response from the store while this run fills it.
  member.write([put('ballast', LARGE.repeat(2))]);
  for (let at = 0; at < 4; at++) member.call(a, { ...STEP, at });
  member.end(a, { kind: 'suspended', seen: 0 });
  member.passMs(1_000, 20);
  const borrower = member.show(member.running[0]!);
  expect(borrower).toMatchObject({ attempt: 1, history: [], room: { loan: { account } } });
  member.call(member.attemptOf(borrower.executionId)!, STEP);
  member.end(member.attemptOf(borrower.executionId)!, { kind: 'suspended', seen: 0 });
  member.passMs(1_000, 20);
  expect(member.running).toEqual([]);
  member.write([deleteJournal('order=a')]);
  member.passMs(1_000, 20);
  expect(member.running).toHaveLength(1);
});

it('a full store starts no backlog of durable runs that were submitted by name, except for one borrower', () => {
  const member = new DurableMember(1, {}, SMALL_STORE);
  member.ask('n1/runner', { type: 'offer-work', offer: { types: [functionType('noop'), durableType('noop')] } });
  member.passMs(1_000, 20);
  const task = { ...ORDER, durable: false, timeoutMs: 60_000 };
  const a = member.start('a', task);
  for (const id of ['b', 'c', 'd', 'e', 'f']) member.start(id, task);
  // The dispatcher takes these runs for plain tasks, which start until the store is 106% full.
  member.write([put('ballast', 'x'.repeat(79_000))]);
  expect(member.call(a, { ...STEP, canYield: true })()).toMatchObject({ shortage: { childLength: 0 } });
  member.end(a, { kind: 'suspended', seen: 0 });
  member.passMs(1_000, 20);
  expect(member.running.map((id) => member.show(id).room?.loan?.account)).toEqual(['new']);
});

it("a borrower's child gets its order key, although the children of other runs are ahead of it", () => {
  const { member, a, b, c } = fullMember();
  const task = { ...MAIL, orderKey: 'ledger' };
  const callChild = (work: WorkInput): void => {
    member.call(work, { ...STEP, canYield: true, children: [{ step: 'book', task }] });
    member.end(work, { kind: 'suspended', seen: 0 });
  };
  for (let turn = 0; turn < 2; turn++)
    member.end(member.attemptOf(a.executionId)!, { kind: 'suspended', seen: 0, untilMs: 0 });
  for (const work of [b, c, member.attemptOf(a.executionId)!]) callChild(work);
  for (let count = 0; count < 3; count++) {
    member.passMs(1_000, 20);
    const children = member.running.filter((id) => id.startsWith('mail='));
    expect(children).toHaveLength(1);
    member.finish(member.attemptOf(children[0]!)!, { ok: true, value: 'x'.repeat(300) });
  }
});

it.each([1, 2])('a borrower gets an order key through %i runs that wait for its account', (count) => {
  const member = new DurableMember(3, {}, SMALL_STORE);
  const ids = ['a', 'b', 'c'].slice(0, count + 1);
  for (const id of ids) member.start(id, { ...ORDER, orderKey: id });
  member.write([put('ballast', LARGE.repeat(5))]);
  const attemptOf = (id: string): WorkInput => member.attemptOf(`order=${id}`)!;
  for (const id of ['a', ...ids]) member.end(attemptOf(id), { kind: 'suspended', seen: 0, untilMs: 0 });
  for (const [at, orderKey] of ids.slice(1).entries()) {
    const children = [{ step: 'book', task: { ...MAIL, timeoutMs: 60_000, orderKey } }];
    member.call(attemptOf(ids[at]!), { ...STEP, canYield: true, children });
    member.end(attemptOf(ids[at]!), { kind: 'suspended', seen: 0 });
    member.passMs(2_000, 20);
    expect(member.running).toEqual([`order=${orderKey}`]);
  }
  for (let left = 2 * count + 1; left > 0; left--) {
    member.finish(member.attemptOf(member.running[0]!)!, { ok: true, value: null });
    member.passMs(2_000, 20);
  }
  expect(member.show('order=a').state).toBe('SUCCEEDED');
});

it("the blocker of a borrower's 101st child is found", () => {
  const member = new DurableMember(3, {}, SMALL_STORE);
  for (const id of ['a', 'b']) member.start(id, { ...ORDER, orderKey: id });
  const attemptOf = (id: string): WorkInput => member.attemptOf(`order=${id}`)!;
  // These entries sort before the real child, and lead to no blocker.
  for (let n = 0; n < 100; n++) member.write([put(`${childrenPrefix('order=a')}!${n}`, `other=${n}`)]);
  member.write([put('ballast', LARGE.repeat(5))]);
  for (const id of ['a', 'a', 'b']) member.end(attemptOf(id), { kind: 'suspended', seen: 0, untilMs: 0 });
  const children = [{ step: 'book', task: { ...MAIL, orderKey: 'b' } }];
  member.call(attemptOf('a'), { ...STEP, canYield: true, children });
  member.end(attemptOf('a'), { kind: 'suspended', seen: 0 });
  member.passMs(3_000, 20);
  expect(member.running).toEqual(['order=b']);
});

it('a borrower that waits for a second signal blocks other signalled runs only above the level of tasks', () => {
  const { member, a, b, c } = fullMember();
  member.write([put('ballast', 'x'.repeat(88_000))]);
  member.end(a, { kind: 'suspended', seen: 0, untilMs: 0 });
  for (const work of [member.attemptOf('order=a')!, b, c]) member.end(work, { kind: 'suspended', seen: 0 });
  const signalled = (id: string): WorkInput | undefined => {
    member.signal(id, 'first');
    member.passMs(2_000, 20);
    return member.attemptOf(id);
  };
  const storeAndWait = (work: WorkInput | undefined): void => {
    expect(work).toBeDefined();
    member.call(work!, { ...STEP, canYield: true, records: [LARGE.slice(-3_000)] });
    member.end(work!, { kind: 'suspended', seen: member.inbox(work!.executionId)[0]!.sequence });
  };
  for (const id of ['order=a', 'order=b', 'order=c']) storeAndWait(signalled(id));
  member.write([put('ballast', LARGE.repeat(5))]);
  // The dispatcher learns the store's size from this assignment.
  member.signal('order=a', 'second');
  member.passMs(1_000, 20);
  member.signal('order=b', 'second');
  member.passMs(2_000, 20);
  expect(member.running).not.toContain('order=b');
  expect(member.read(KEYS.reserveHolders)[0]?.value).toContain('order=c');
});

it('a run that has read its signal and yields does not wait behind a borrower that waits for a signal', () => {
  const member = new DurableMember(3, {}, SMALL_STORE);
  const [a, b] = ['a', 'b'].map((id) => member.start(id, { ...ORDER, timeoutMs: 60_000 }));
  const yieldSlot = (work: WorkInput): void => member.end(work, { kind: 'suspended', seen: 0, untilMs: 0 });
  const setBallast = (bytes: number): void => {
    member.write([put('ballast', 'x'.repeat(bytes))]);
    member.passMs(1_000, 20);
  };
  setBallast(100_000);
  member.call(a!, STEP);
  yieldSlot(a!);
  member.passMs(1_000, 20);
  member.call(member.attemptOf('order=a')!, { ...STEP, at: 1, records: [LARGE.slice(-3_000)] });
  member.end(member.attemptOf('order=a')!, { kind: 'suspended', seen: 0 });
  setBallast(65_000);
  member.signal('order=b', 'approved');
  const messageId = member.inbox('order=b')[0]!.id;
  const records = [{ type: 'ended', kind: 'signal', messageId }];
  member.call(b!, { kind: 'append', at: 0, records, consume: [messageId] });
  yieldSlot(b!);
  member.passMs(1_000, 20);
  expect(member.running).toEqual(['order=b']);
  // The signal counts until the run waits again.
  yieldSlot(member.attemptOf('order=b')!);
  member.passMs(1_000, 20);
  expect(member.show('order=b').room).toMatchObject({ signalAccount: 'signalled' });
  member.end(member.attemptOf('order=b')!, { kind: 'suspended', seen: 0 });
  expect(member.show('order=b').room?.signalAccount).toBeUndefined();
});

it.each([
  ['after', 'signalled'],
  ['before', 'signalled-large'],
])('a run that grows %s it reads its signal borrows from the account %s', (when, account) => {
  const { member, a } = fullMember();
  member.signal('order=a', 'start');
  const messageId = member.inbox('order=a')[0]!.id;
  const read = { ...STEP, records: [{ type: 'ended', kind: 'signal', messageId }], consume: [messageId] };
  for (const [at, append] of (when === 'after' ? [read, STEP] : [STEP, read]).entries())
    member.call(a, { ...append, at });
  member.end(a, { kind: 'suspended', seen: 0, untilMs: 0 });
  member.passMs(1_000, 20);
  // A small run that took the large runs' account could block them while it waits for its next signal.
  expect(member.show('order=a').room?.loan?.account).toBe(account);
});

it('a full store accepts a few large signals for the run that holds the reserve, and none for other runs', () => {
  const { member, a, b } = fullMember();
  member.end(a, { kind: 'suspended', seen: 0, untilMs: 0 });
  member.end(member.attemptOf('order=a')!, { kind: 'suspended', seen: 0, untilMs: 0 });
  member.passMs(1_000, 20);
  member.call(member.attemptOf('order=a')!, { ...STEP, canYield: true });
  member.end(member.attemptOf('order=a')!, { kind: 'suspended', seen: 0 });
  member.end(b, { kind: 'suspended', seen: 0, untilMs: 0 });
  member.passMs(2_000, 20);
  expect(member.running).toEqual(['order=c']);
  // The first write shows the API actor that the store is full.
  member.signal('order=c', 'small');
  expect(member.signal('order=b', 'page', LARGE).type).toBe('rejected');
  const types = ['1', '2', '3', '4', '5'].map((id) => member.signal('order=a', id, LARGE).type);
  expect(types).toEqual(['signalled', 'signalled', 'signalled', 'signalled', 'rejected']);
  member.passMs(2_000, 20);
  member.finish(member.attemptOf('order=a')!, { ok: true, value: null });
  member.passMs(2_000, 20);
  expect(member.running).toContain('order=b');
});

it("a full store accepts a large signal for the holder's child, up to the level of signals", () => {
  const member = new DurableMember(3, {}, SMALL_STORE);
  const [a, b] = [member.start('a'), member.start('b')];
  member.call(a, { kind: 'append', at: 0, records: ['call'], children: [{ step: 'ship', task: ORDER }] });
  member.passMs(1_000, 20);
  const child = member.attemptOf(member.running.at(-1)!)!;
  member.end(child, { kind: 'suspended', seen: 0 });
  member.write([put('ballast', 'x'.repeat(100_000))]);
  for (let turn = 0; turn < 2; turn++)
    member.end(member.attemptOf('order=a')!, { kind: 'suspended', seen: 0, untilMs: 0 });
  member.passMs(1_000, 20);
  member.call(member.attemptOf('order=a')!, { ...STEP, canYield: true, records: ['x'.repeat(3_000)], at: 1 });
  member.end(member.attemptOf('order=a')!, { kind: 'suspended', seen: 0 });
  member.end(b, { kind: 'suspended', seen: 0, untilMs: 0 });
  member.passMs(2_000, 20);
  expect(member.read(KEYS.reserveHolders)[0]?.value).toEqual(['order=a']);
  member.signal('order=b', 'small');
  const types = ['1', '2'].map((id) => member.signal(child.executionId, id, LARGE).type);
  expect(types).toEqual(['signalled', 'rejected']);
  member.passMs(2_000, 20);
  expect(member.running).toContain(child.executionId);
});

/** Starts a member with one slot, queues five plain tasks and the run `order=named`, and overfills the store. */
function memberWithBacklog() {
  const member = new DurableMember(1, {}, SMALL_STORE);
  const retry = { ...MAIL.retry, maxAttempts: 2, initialMs: 60_000, maxMs: 60_000 };
  member.start('first', MAIL);
  for (const id of ['a', 'b', 'c', 'd', 'e']) member.start(id, { ...MAIL, retry });
  // A client that has only the task's name does not know that it is durable.
  member.start('named', { ...MAIL, id: 'order', timeoutMs: 60_000 });
  member.write([put('ballast', LARGE.repeat(6))]);
  return member;
}

function failPlainTasks(member: DurableMember): void {
  for (let count = 0; count < 6; count++) {
    for (const id of member.running.filter((one) => one.startsWith('mail=')))
      member.finish(member.attemptOf(id)!, { ok: false, error: 'x'.repeat(2_000), mayHaveHappened: false });
    member.passMs(500, 20);
  }
  expect(member.show('mail=e').attempt).toBe(0);
}

it.each([true, false])('a signalled run does not wait behind a plain task in backoff (signal first: %s)', (isEarly) => {
  const member = memberWithBacklog();
  if (isEarly) member.signal('order=named', 'approved');
  failPlainTasks(member);
  if (!isEarly) member.signal('order=named', 'approved');
  member.passMs(1_000, 20);
  expect(member.running).toEqual(['order=named']);
});

it('plain tasks in backoff refuse signals, and do not block a new durable run', () => {
  const member = memberWithBacklog();
  member.request({ type: 'cancel', executionId: 'order=named' });
  failPlainTasks(member);
  member.request({ type: 'declare-handlers', handlers: [{ name: 'noop', options: {}, isPlain: true }] });
  for (const id of ['a', 'b', 'c', 'd', 'e'])
    expect(member.signal(`mail=${id}`, 'mistaken')).toMatchObject({ code: 'not-durable' });
  member.write([put('ballast', 'x'.repeat(72_000))]);
  member.passMs(1_000, 20);
  member.start('durable', { ...ORDER, timeoutMs: 60_000 });
  // This task has started, and would hold the only slot until its timeout. The other two still do that.
  member.finish(member.attemptOf('mail=c')!, { ok: false, error: 'x'.repeat(2_000), mayHaveHappened: false });
  member.passMs(5_000, 20);
  expect(member.running).toContain('order=durable');
  expect(member.show('mail=e').attempt).toBeGreaterThan(0);
});

it('a resent large signal is confirmed although the store has filled up since', () => {
  const member = new DurableMember(3, {}, SMALL_STORE);
  member.start('a');
  member.write([put('ballast', 'x'.repeat(88_000))]);
  expect(member.signal('order=a', 'page', LARGE)).toMatchObject({ type: 'signalled', isDuplicate: false });
  expect(member.signal('order=a', 'next', LARGE).type).toBe('rejected');
  expect(member.signal('order=a', 'page', LARGE)).toMatchObject({ type: 'signalled', isDuplicate: true });
});

it.each([
  { type: 'copy-journal', executionId: 'order=r', retryId: 'order=r', at: 0, records: [LARGE], messages: [] },
  { type: 'signal', executionId: 'order=a', signal: { id: 'large', name: 'page', value: LARGE } },
])('a full store refuses a large $type until it has room', (request) => {
  const { member } = fullMember();
  member.show('order=a');
  expect(member.request(request as SchedulerRequest).type).toBe('rejected');
  member.write([{ kind: 'delete', key: 'ballast' }]);
  expect(member.request(request as SchedulerRequest).type).toMatch(/journal-copied|signalled/);
});

it('small signals cannot fill the store without limit, and do not keep an approval out', () => {
  const { member } = fullMember();
  const flood = (name: string, value: string): string =>
    Array.from({ length: 10 }, (_, index) => member.signal('order=a', `${name}${index}`, value).type).at(-1)!;
  expect(flood('note', LARGE.slice(-8_000))).toBe('not-signalled');
  expect(member.signal('order=a', 'approved').type).toBe('signalled');
  member.write([put('ballast', LARGE.repeat(10))]);
  expect(flood('ping', '')).toBe('not-signalled');
  expect(member.signal('order=b', 'approved').type).toBe('signalled');
});

it('a worker that can omit results is told to do so, and keeps its attempt', () => {
  const member = new DurableMember(1, {}, SMALL_STORE);
  const work = member.start('a');
  const records = [{ type: 'ended', kind: 'step', value: LARGE.repeat(20) }];
  const omits = Array.from({ length: 161 }, (_, at) => {
    const reply = member.call(work, { kind: 'append', at, records, canYield: true })();
    return reply?.kind === 'appended' && reply.shortage?.omitsResults;
  });
  expect(omits.slice(158)).toEqual([undefined, true, true]);
  expect(member.inbox('order=a')).toHaveLength(1);
});

it('a burst of large signals to different runs cannot overfill the store', () => {
  const member = new DurableMember(3, {}, SMALL_STORE);
  const ids = ['a', 'b', 'c'].map((id) => member.start(id).executionId);
  const signal = { id: 'large', name: 'page', value: LARGE.repeat(3) };
  for (const executionId of ids)
    member.node.tell('n1/scheduler', { type: 'signal', executionId, signal } as SchedulerRequest);
  member.passMs(200, 20);
  expect(ids.flatMap((id) => member.inbox(id))).toHaveLength(2);
});

it('an append counts after the worker has looked for records that a restore removed', () => {
  const { member, a } = fullMember();
  member.call(a, { kind: 'read', cursor: { from: 200, size: 1 } });
  member.call(a, { kind: 'read' });
  expect(member.call(a, { ...STEP, canYield: true })()).toMatchObject({ shortage: { mustYield: true } });
});

it('submissions that wait in memory for a slot stop starting once the store is full', () => {
  const member = new DurableMember(1, {}, SMALL_STORE);
  const retry = { ...MAIL.retry, maxAttempts: 2, initialMs: 60_000, maxMs: 60_000 };
  const failRunning = (): void => {
    for (const { workId } of member.node.works.splice(0))
      member.node.node.workDone(workId, { ok: false, error: 'x'.repeat(2_000), mayHaveHappened: false });
    member.passMs(5);
  };
  // Submissions wait in memory only while slots are being freed.
  member.send('first');
  member.endOldestWork();
  for (let count = 0; count < 30; count++)
    member.node.tell('n1/scheduler', {
      type: 'submit',
      submissionId: `${count}`,
      task: { ...MAIL, retry },
    } as SchedulerRequest);
  member.passMs(5);
  member.write([put('ballast', LARGE.repeat(6))]);
  for (let count = 0; count < 30; count++) failRunning();
  expect(member.claimed).toBeLessThan(8);
  member.write([{ kind: 'delete', key: 'ballast' }]);
  member.passMs(1_000, 20);
  for (let count = 0; count < 30; count++) failRunning();
  expect(member.claimed).toBe(31);
});
