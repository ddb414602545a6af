import { expect, it } from 'vitest';
import { waitOf } from '../model/durable/durable-run.js';
import { durableType, functionType } from '../model/routing/offer.js';
import { messageIdOf, putMessage } from '../store/inbox.js';
import { KEYS, signalDedupeKey } from '../store/keys.js';
import { put } from '../store/operations.js';
import { hashOf } from '../model/user-key.js';
import { DurableMember, ORDER } from './durable-member.fixture.js';

const valuesIn = (member: DurableMember, runId: string) =>
  member.inbox(runId).map(({ body }) => ('value' in body ? body.value : body.kind));

it('a signal wakes a suspended run, and stays until an append consumes it', () => {
  const member = new DurableMember();
  member.end(member.start('a'), { kind: 'suspended', seen: 0 }, 'waits for review');
  expect([member.running, waitOf(member.show('order=a'))]).toEqual([
    [],
    { kind: 'suspended', reason: 'waits for review' },
  ]);
  expect(member.signal('order=a', 's')).toEqual({ type: 'signalled', executionId: 'order=a', isDuplicate: false });
  const [{ id }] = member.inbox('order=a') as [{ id: string }];
  member.call(member.attemptOf('order=a')!, { kind: 'append', at: 0, records: [1], consume: [id] });
  expect([member.inbox('order=a'), member.read(KEYS.durableEvents)]).toEqual([[], []]);
  expect(member.signal('order=a', 's')).toMatchObject({ isDuplicate: true });
  expect(member.inbox('order=a')).toEqual([]);
});

it('a run does not suspend past a message that it has not seen, but does past one that it has', () => {
  const member = new DurableMember();
  const first = member.start('a');
  member.signal('order=a', 's');
  member.end(first, { kind: 'suspended', seen: 0 });
  expect(member.running).toEqual(['order=a']);
  member.end(member.attemptOf('order=a')!, { kind: 'suspended', seen: member.inbox('order=a')[0]!.sequence });
  expect(member.running).toEqual([]);
});

it('a running attempt is told about a signal without polling', () => {
  const member = new DurableMember();
  const reply = member.call(member.start('a'), { kind: 'inbox', after: 0, wait: true });
  member.passMs(400, 20);
  expect(reply()).toBeUndefined();
  member.signal('order=a', 's');
  expect(reply()).toMatchObject({ messages: [{ body: { kind: 'signal', name: 'review', value: 's' } }] });
});

it('a signal key that was stored without a name still drops duplicates', () => {
  const member = new DurableMember();
  member.start('a');
  const receipt = put(signalDedupeKey('order=a', hashOf('k')), { executionId: 'order=a', untilMs: 2 ** 50 });
  member.write([receipt]);
  expect(member.signal('order=a', 's', 's', { key: 'k' })).toMatchObject({ isDuplicate: true });
});

it('signals keep their order, and those with one dedupe key count once', () => {
  const member = new DurableMember();
  member.start('a');
  for (const [id, key] of ['zk', 'y', 'xk', 'w']) member.signal('order=a', id!, id, key ? { key } : {});
  expect(valuesIn(member, 'order=a')).toEqual(['z', 'y', 'w']);
});

it('one submission starts a run or finds it, and signals it once', () => {
  const member = new DurableMember();
  const task = { ...ORDER, dedupeKey: 'k', dedupeWhileOpen: true };
  for (const id of 'aabb') {
    const answer = member.request({ type: 'submit', submissionId: id, task, signal: { id, name: 'add', value: id } });
    expect(answer).toMatchObject({ type: 'accepted', executionId: 'order=a' });
  }
  expect(member.signal('order~k', 'c')).toMatchObject({ executionId: 'order=a' });
  expect(valuesIn(member, 'order=a')).toEqual(['a', 'b', 'c']);
});

it('a resent signal with a dedupe key does not reach the next run with the same run key', () => {
  const member = new DurableMember();
  const task = { ...ORDER, dedupeKey: 'k', dedupeWhileOpen: true };
  const first = member.start('a', task);
  member.signal('order~k', 's', 1, { key: 'once' });
  member.call(first, { kind: 'inbox', after: 0, wait: false });
  member.finish(first, { ok: true, value: null });
  member.start('b', task);
  member.signal('order~k', 's', 1, { key: 'once' });
  member.signal('order~k', 't', 2);
  expect(valuesIn(member, 'order=b')).toEqual([2]);
});

it('a signal is refused if it is invalid, or its run is unknown, has ended or has a full inbox', () => {
  const member = new DurableMember();
  member.finish(member.start('done'), { ok: true, value: null });
  member.start('a');
  expect(member.signal('order=none', 's')).toMatchObject({ code: 'unknown-run' });
  expect(member.signal('order=done', 's')).toMatchObject({ code: 'succeeded' });
  expect(member.signal('order=a', 's', 'x'.repeat(450_000))).toMatchObject({
    reason: expect.stringContaining('900001'),
  });
  expect(member.signal('order=a', 'a/b')).toMatchObject({ reason: expect.stringContaining('signal.id') });
  // Each write stores 100 messages at one revision, which is more than a page.
  const message = (n: number) => ({ atMs: n, body: { kind: 'signal', name: 'add', value: n } }) as const;
  const numbers = Array.from({ length: 1_000 }, (_, n) => n);
  member.write(numbers.map((n) => putMessage('order=a', messageIdOf(n, 'm'), message(n))[0]!));
  expect(member.signal('order=a', 's')).toMatchObject({ code: 'inbox-full' });
  expect(valuesIn(member, 'order=a')).toEqual(numbers);
});

it('cancelling a started run sends it one message, and the run ends when it has compensated', () => {
  const member = new DurableMember();
  member.end(member.start('a'), { kind: 'suspended', seen: 0 });
  const cancel = { type: 'cancel', executionId: 'order=a' } as const;
  for (const answer of [member.request(cancel), member.request(cancel)])
    expect(answer).toMatchObject({ isRequested: true });
  const work = member.attemptOf('order=a')!;
  member.call(work, { kind: 'append', at: 0, records: [1], consume: ['cancel'] });
  expect(valuesIn(member, 'order=a')).toEqual(['cancel']);
  member.end(work, { kind: 'cancelled', undo: 'UNDONE' });
  expect(member.show('order=a')).toMatchObject({ state: 'CANCELLED', undo: { state: 'UNDONE', outcome: 'cancelled' } });
});

it('a run that has not started, and any run with `force`, is cancelled immediately', () => {
  const member = new DurableMember();
  member.start('later', { ...ORDER, schedule: { kind: 'delay', delayMs: 60_000 } });
  member.end(member.start('a'), { kind: 'paused', seen: 0 });
  member.request({ type: 'cancel', executionId: 'order=later' });
  member.request({ type: 'cancel', executionId: 'order=a', force: true });
  expect([member.show('order=later').state, member.show('order=a').state]).toEqual(['CANCELLED', 'CANCELLED']);
});

it('a signal that comes after the last read of the inbox makes the function run again before it succeeds', () => {
  const member = new DurableMember();
  const returnAfter = (last: () => unknown): string => {
    const work = member.attemptOf('order=a')!;
    member.call(work, { kind: 'inbox', after: 0, wait: false, isLast: true });
    last();
    member.finish(work, { ok: true, value: null });
    return member.show('order=a').state;
  };
  member.start('a');
  expect([returnAfter(() => member.signal('order=a', 'late')), returnAfter(() => 0)]).toEqual(['RUNNING', 'SUCCEEDED']);
});

it('a worker that never reads its inbox gets a signalled run only once more', () => {
  const member = new DurableMember();
  member.start('a');
  member.signal('order=a', 's');
  const succeed = (): string => {
    member.finish(member.attemptOf('order=a')!, { ok: true, value: null });
    return member.show('order=a').state;
  };
  expect([succeed(), succeed()]).toEqual(['RUNNING', 'SUCCEEDED']);
});

it.each([
  [[functionType('noop')], 'not-signalled', 'not-signalled'],
  [[functionType('noop'), durableType('noop')], 'signalled', 'accepted'],
])('a declared plain handler refuses signals unless a worker offers it as durable: %j', (types, ...expected) => {
  const member = new DurableMember();
  const task = { ...ORDER, durable: false, schedule: { kind: 'delay', delayMs: 60_000 } } as const;
  member.start('a', task);
  member.request({ type: 'declare-handlers', handlers: [{ name: 'noop', options: {}, isPlain: true }] });
  member.ask('n1/runner', { type: 'offer-work', offer: { types } });
  member.passMs(100, 10);
  const signal = { id: 'b', name: 'paid', value: 1 };
  const answers = [member.signal('order=a', 's'), member.request({ type: 'submit', submissionId: 'b', task, signal })];
  expect(answers.map(({ type }) => type)).toEqual(expected);
});
