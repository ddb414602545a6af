import { expect, it } from 'vitest';
import type { Plain } from '../../runtime/schema/data.js';
import { MAIL } from '../api-actor/member.fixture.js';
import { childRunId, scopeOf, waitOf } from '../model/durable/durable-run.js';
import type { JournalCursor } from '../model/durable/protocol.js';
import { workInput } from '../model/executors/work.js';
import { notificationOf } from '../store/failure-notification.js';
import { workerLost } from '../model/run/run.js';
import { rememberedKey } from '../retention/remembered-key.js';
import { groupsOf } from '../../protocols/recipes/client/merge.js';
import { endedRunsIn, MERGE_ENDS } from '../store/ended-runs.js';
import { CANCEL_CHILD, childEndOf, messageIdOf, putMarker, putMessage, sendChildEnd } from '../store/inbox.js';
import { doneKey, KEYS, signalKey, wakeKey } from '../store/keys.js';
import { put } from '../store/operations.js';
import { randomStream } from '../../runtime/random.js';
import { afterDurableEnd, withHints } from './attempt-end.js';
import { DurableMember, ORDER } from './durable-member.fixture.js';
import { gossipCoordinator } from '../../protocols/gossip/index.js';
import { schedulerActors } from '../program.js';
import type { SchedulerRequest } from '../requests/messages.js';
import { exampleRun, SingleNode } from '../single-node.fixture.js';

it('an append is stored once, leaves the run unchanged, and is read back in pages', () => {
  const member = new DurableMember();
  const work = member.start('a');
  const placed = member.read(KEYS.work);
  const records = Array.from({ length: 70 }, (_, n) => (n === 3 ? new Uint8Array([n]) : { n }));
  for (const at of [0, ...records.keys()])
    expect(member.call(work, { kind: 'append', at, records: [records[at]!] })()?.kind).toBe('appended');
  expect(member.read(KEYS.work)).toEqual(placed);
  const pages: (readonly Plain[])[] = [];
  let cursor: JournalCursor | undefined;
  do {
    const page = member.request({ type: 'read-journal', executionId: 'order=a', ...(cursor && { cursor }) });
    if (page.type !== 'journal') throw new Error(page.type);
    pages.push(page.records);
    cursor = page.next;
  } while (cursor !== undefined);
  expect([pages.length, pages.flat()]).toEqual([2, records]);
});

it('an earlier attempt cannot append, and a later one cannot overwrite a record', () => {
  const member = new DurableMember();
  const first = member.start('a');
  member.call(first, { kind: 'append', at: 0, records: ['first'] });
  member.end(first, { kind: 'suspended', seen: 0, untilMs: 0 });
  const second = member.attemptOf('order=a')!;
  expect([first.durable?.isFirstStart, second.durable?.isFirstStart]).toEqual([true, false]);
  expect(member.call(first, { kind: 'append', at: 1, records: ['late'] })()).toMatchObject({ code: 'lost' });
  expect(member.call(second, { kind: 'append', at: 0, records: ['again'] })()).toMatchObject({ code: 'invalid' });
  expect(member.call(second, { kind: 'read' })()).toMatchObject({ records: ['first'] });
});

it('an invalid append is refused with the reason, and has no effect', () => {
  const member = new DurableMember();
  const work = member.start('a');
  const child = (task: object) => ({ children: [{ step: 's', task: { ...MAIL, ...task } }] });
  const cases = [
    [{ records: [] }, 'at least one record'],
    [{ at: 500_000 }, 'continue the run as new'],
    [{ records: ['x'.repeat(300_000), 2] }, 'the limit is 300000'],
    [{ records: ['x'.repeat(500_000)] }, 'the limit is 300000'],
    [{ consume: Array.from({ length: 26 }, String) }, 'the limit is 25'],
    [{ consume: ['../j/000000'] }, 'not a valid message id'],
    [child({ executor: { kind: 'shell', command: 'true' } }), 'must call a function'],
    [child({ dedupeKey: 'k' }), 'dedupe key'],
    [child({ timeoutMs: 0 }), 'timeoutMs'],
  ] as const;
  for (const [fields, reason] of cases) {
    const reply = member.call(work, { kind: 'append', at: 0, records: [1], ...fields })();
    expect(reply).toMatchObject({ code: 'invalid', message: expect.stringContaining(reason) });
  }
  expect(member.read(KEYS.durable)).toEqual([]);
});

it.each([ORDER, MAIL])('a $id child that is created at two different times has one scope', (task) => {
  const scopes = [0, 100].map((delayMs) => {
    const member = new DurableMember();
    const work = member.start('a');
    member.passMs(delayMs);
    member.call(work, { kind: 'append', at: 0, records: [1], children: [{ step: 's', task }] });
    member.passMs(100);
    const childId = childRunId(work.durable!.scope, 's', task.id);
    // The parent does not mark `MAIL` as durable, so the child's first attempt does.
    if (task === MAIL) member.end(member.attemptOf(childId)!, { kind: 'suspended', untilMs: 0, seen: 0 });
    member.passMs(100);
    return member.attemptOf(childId)!.durable!.scope;
  });
  expect(new Set(scopes).size).toBe(1);
});

it("a child must be in its parent's namespace", () => {
  const member = new DurableMember();
  member.start('a', { ...ORDER, id: 'acme:order' });
  const append = { kind: 'append', at: 0, records: [1], children: [{ step: 's', task: MAIL }] } as const;
  const reply = member.call(member.attemptOf('acme:order=a')!, append)();
  expect(reply).toMatchObject({ message: expect.stringContaining('mail is not in namespace acme') });
});

it("a parent frees the only slot for its child, and is woken by the child's result", () => {
  const member = new DurableMember(1);
  const parent = member.start('a');
  member.call(parent, { kind: 'append', at: 0, records: [1], children: [{ step: 'ship', task: MAIL }] });
  member.end(parent, { kind: 'suspended', seen: 0 });
  const executionId = childRunId(parent.durable!.scope, 'ship', 'mail');
  member.finish(member.attemptOf(executionId)!, { ok: true, value: 7 });
  const body = { kind: 'child-ended', executionId, step: 'ship', state: 'SUCCEEDED', value: 7, error: '' };
  const reply = member.call(member.attemptOf('order=a')!, { kind: 'inbox', after: 0, wait: false })();
  expect(reply).toMatchObject({ messages: [{ body }] });
});

it('children that end in one transaction leave one wake marker for each parent, and replace no other marker', () => {
  const ends = ['order=a', 'order=b', 'order=a'].map((parentId, n) =>
    sendChildEnd(parentId, `mail=${n}`, { atMs: 0, body: { kind: 'cancel', reason: '' } }),
  );
  const parts = [...ends, [putMarker('order=a', CANCEL_CHILD)]].map((then) => ({
    transaction: { compare: [], then, else: [] },
    continuation: {},
    merging: MERGE_ENDS,
  }));
  const keys = groupsOf(parts).flatMap(({ transaction }) =>
    transaction.then.flatMap((one) => ('key' in one ? one.key : [])),
  );
  expect(keys.filter((key) => key.startsWith(KEYS.durable))).toHaveLength(3);
  expect(keys.filter((key) => key.startsWith(KEYS.wakes))).toEqual([
    expect.stringMatching(/\/order=a$/),
    expect.stringMatching(/\/order=b$/),
    wakeKey(CANCEL_CHILD, 'order=a'),
  ]);
});

it('durable runs that succeed together share a transaction, unless one of them has got a signal', () => {
  const member = new DurableMember(6);
  const finishTogether = (): void => {
    for (const { workId } of member.node.works.splice(0)) member.node.node.workDone(workId, { ok: true, value: null });
    member.passMs(40, 2);
  };
  const listed = (): string[][] =>
    member.read(KEYS.ended).map((entry) => endedRunsIn(entry).map(({ executionId }) => executionId));
  for (const name of ['a', 'b', 'c']) member.start(name);
  finishTogether();
  expect(listed()).toEqual([['order=a', 'order=b', 'order=c']]);
  for (const name of ['d', 'e', 'f']) member.start(name);
  member.signal('order=e', 'late');
  finishTogether();
  expect(listed().slice(1)).toEqual([['order=d'], ['order=f']]);
  expect([member.running, member.inbox('order=e').length]).toEqual([['order=e'], 1]);
});

it('a parent hears of a cancelled child only when its handler has stopped', () => {
  const member = new DurableMember(2, { abortGraceMs: 10_000 });
  const parent = member.start('a');
  member.call(parent, { kind: 'append', at: 0, records: [1], children: [{ step: 's', task: MAIL }] });
  member.call(parent, { kind: 'append', at: 1, records: [2], cancel: [{ step: 's', taskId: 'mail' }] });
  const childId = childRunId(parent.durable!.scope, 's', 'mail');
  expect([member.show(childId).state, member.inbox('order=a')]).toEqual(['CANCELLED', []]);
  member.finish(member.attemptOf(childId)!, { ok: true, value: null });
  expect(member.inbox('order=a')).toMatchObject([{ body: { state: 'CANCELLED' } }]);
});

it('a run that is submitted again with its key after a restore has the same scope', () => {
  const scopes = [0, 100].map((delayMs) => {
    const member = new DurableMember();
    member.passMs(delayMs);
    member.start('a', { ...ORDER, dedupeKey: 'k' });
    return member.attemptOf('order~k')!.durable!.scope;
  });
  expect(scopes[0]).toBe(scopes[1]);
});

it('a run that has lost too many workers says that it was not compensated', () => {
  const running = exampleRun('order=a', 'RUNNING', 1_000);
  const claim = { worker: 'n1', session: 's', leaseId: 1, claimedMs: 1_000 };
  let run: typeof running = {
    ...running,
    task: ORDER as typeof running.task,
    state: 'PENDING',
    attempt: 0,
    history: [],
  };
  for (let attempt = 1; attempt < 300 && run.state === 'PENDING'; attempt++)
    run = workerLost({ ...run, state: 'RUNNING', claim, attempt }, 2_000, randomStream('retry'));
  expect(run).toMatchObject({ state: 'FAILED', undo: { state: 'UNDO_FAILED' } });
  // It may have shipped, so the sender of a payment must not refund it.
  const member = new DurableMember(4);
  for (const record of [run, rememberedKey(run, 86_400_000)]) {
    member.write([put(doneKey('order=a'), record)]);
    expect(member.signal('order=a', 'paid')).toMatchObject({ code: 'uncompensated' });
  }
  // Nor may its parent compensate, or ask for a refund.
  const parent = { executionId: 'basket=b', step: 'pay' };
  expect(childEndOf({ ...run, parent })?.body).toMatchObject({ value: { areKept: true } });
  // Nor may its `onFailure` task.
  const notification = notificationOf({ ...run, task: { ...run.task, onFailure: MAIL as typeof run.task } });
  expect(workInput(notification!, 1).failure).toMatchObject({ keepsEffects: true });
});

it.each(['order@1000.1', 'order@1000.1+step', 'order=a+step', 'order~a'])(
  '%s has one scope if it is created twice, and marked as durable by its first attempt',
  (id) => {
    const scopes = [1_000, 2_000].map((createdMs) => {
      const before = exampleRun(id, 'RUNNING', createdMs);
      const end = { kind: 'suspended', untilMs: 0, seen: 0 } as const;
      return scopeOf(withHints(before, afterDurableEnd(before, end, '', 3_000, randomStream('retry')), end));
    });
    expect(new Set(scopes).size).toBe(1);
  },
);

it('the first attempt marks a run as durable if its producer did not', () => {
  const member = new DurableMember();
  const first = member.start('a', { ...MAIL, id: 'order' });
  member.end(first, { kind: 'suspended', seen: 0, untilMs: 0 });
  expect([first.durable, first.timeoutMs]).toEqual([undefined, 1_000]);
  expect(member.attemptOf('order=a')).toMatchObject({ attempt: 1, durable: {}, timeoutMs: 7 * 86_400_000 });
});

it.each([{ kind: 'now' }, { kind: 'delay', delayMs: 10 }])(
  'a run is marked as durable when it is assigned to a worker that offers it as such: %o',
  (schedule) => {
    const member = new DurableMember();
    member.ask('n1/runner', { type: 'offer-work', offer: { types: ['function noop', 'durable noop'] } } as never);
    member.passMs(60, 2);
    member.start('a', { ...MAIL, id: 'order', schedule });
    member.passMs(100, 2);
    expect(member.attemptOf('order=a')?.durable?.isFirstStart).toBe(true);
  },
);

it('a run that was lost by a worker without its durable function does not become durable', () => {
  const member = new DurableMember();
  member.start('a', { ...MAIL, id: 'order' });
  const lost = { attempt: 1, worker: 'n1', startedMs: 1, endedMs: 2, outcome: 'lost', detail: 'crashed' } as const;
  const before = { ...member.show('order=a'), attempt: 2, history: [lost] };
  const after = afterDurableEnd(before, { kind: 'suspended', untilMs: 0, seen: 0 }, '', 3_000, randomStream('retry'));
  expect(after.state).toBe('FAILED');
});

it('continuing as new empties the journal, changes the input and the scope, and keeps the inbox', () => {
  const member = new DurableMember();
  const first = member.start('a');
  member.call(first, { kind: 'append', at: 0, records: [1] });
  member.signal('order=a', 's');
  member.end(first, { kind: 'continued', input: 2 });
  const second = member.attemptOf('order=a')!;
  expect(second.executor).toMatchObject({ input: 2 });
  expect(second.durable?.scope).not.toBe(first.durable?.scope);
  expect(member.call(second, { kind: 'read' })()).toMatchObject({ records: [] });
  expect(member.inbox('order=a')).toHaveLength(1);
});

it('a paused run backs off, and resumes as soon as a worker offers its function', () => {
  const member = new DurableMember();
  const offer = (types: readonly string[]): void => {
    member.ask('n1/runner', { type: 'offer-work', offer: { types } } as never);
    member.passMs(60, 2);
  };
  member.start('a');
  for (const delayMs of [1_000, 2_000, 0]) {
    member.end(member.attemptOf('order=a')!, { kind: 'paused', seen: 0 }, 'step "pay" is missing');
    member.passMs(delayMs, 20);
  }
  const run = member.show('order=a');
  expect(waitOf(run)).toEqual({ kind: 'paused', reason: 'step "pay" is missing', untilMs: run.snooze!.atMs + 4_000 });
  offer(['function other']);
  expect(member.show('order=a')).toEqual(run);
  offer(['function noop']);
  expect([member.running, member.read(KEYS.durableEvents)]).toEqual([['order=a'], []]);
});

it('a failed function is not retried, and a fresh `retry-run` starts it again with an empty journal', () => {
  const member = new DurableMember();
  const work = member.start('a');
  member.call(work, { kind: 'append', at: 0, records: [1] });
  member.end(work, { kind: 'failed', undo: 'UNDONE' }, 'no stock');
  expect(member.show('order=a')).toMatchObject({ state: 'FAILED', undo: { state: 'UNDONE', outcome: 'failed' } });
  member.request({ type: 'retry-run', executionId: 'order=a', submissionId: 'b', fresh: true });
  expect(member.attemptOf('order=b')?.durable?.isFirstStart).toBe(true);
});

it('a stored run that resumes a failed compensation without a copy of the journal reads the original, until retention deletes it', () => {
  const member = new DurableMember(3, { retentionMs: 5_000, retentionLeastMs: 1_000 });
  // The request claims that the journal has been copied, so the run is stored without one.
  const retry = (executionId: string, submissionId: string) =>
    member.attemptOf(
      (member.request({ type: 'retry-run', executionId, submissionId, hasJournal: true }) as { executionId: string })
        .executionId,
    )!;
  const first = member.start('a');
  member.call(first, { kind: 'append', at: 0, records: [1] });
  member.end(first, { kind: 'failed', undo: 'UNDO_FAILED' }, 'no stock');
  const archived = member.show('order=a');
  const forced = retry('order=a', 'b');
  member.request({ type: 'cancel', executionId: forced.executionId, force: true });
  const work = retry(forced.executionId, 'c');
  expect(work.durable).toMatchObject({ scope: first.durable!.scope, compensates: 'order=a' });
  expect(member.call(work, { kind: 'read', ofRetriedRun: true })()).toMatchObject({ records: [1] });

  member.end(work, { kind: 'suspended', seen: 0 });
  member.skipMs(130_000);
  member.signal(work.executionId, 'wake');
  member.passMs(2_000, 50);
  const reason = expect.stringContaining('has deleted the journal');
  const late = member.attemptOf(work.executionId)!;
  expect(member.call(late, { kind: 'read', ofRetriedRun: true })()).toMatchObject({ code: 'invalid', message: reason });
  const again = { type: 'retry-run', executionId: 'order=a', submissionId: 'd', archived } as const;
  expect(member.request(again)).toMatchObject({ type: 'journal-needed' });
});

it('shutdowns and lost workers use up no attempts', () => {
  const member = new DurableMember();
  member.start('a', { ...ORDER, retry: { ...ORDER.retry, maxAttempts: 1, initialMs: 1, maxMs: 1 } });
  for (const outcome of ['lost', 'handed-over', 'lost'] as const)
    member.finish(member.attemptOf('order=a')!, { ok: false, error: '', mayHaveHappened: true, outcome });
  expect(member.show('order=a')).toMatchObject({
    state: 'RUNNING',
    history: [{ outcome: 'lost' }, { outcome: 'lost' }],
  });
});

it('retention deletes the journal and the inbox with the run, and the inbox of a run that was never durable', () => {
  const member = new DurableMember(3, { retentionMs: 5_000, retentionLeastMs: 1_000 });
  const ids = ['order=a', 'order~k', 'order=plain'];
  member.start('a');
  member.start('b', { ...ORDER, dedupeKey: 'k' });
  member.start('plain', { ...MAIL, id: 'order' });
  // Release 0.5.0 accepted a signal for a plain run.
  member.write([
    ...putMessage('order=plain', messageIdOf(0, 's'), { atMs: 0, body: { kind: 'signal', name: 'review', value: 1 } }),
    put(signalKey('order=plain', ''), { executionId: 'order=plain', untilMs: 0, whileOpen: true, hasInbox: true }),
  ]);
  for (const id of ids) {
    member.call(member.attemptOf(id)!, { kind: 'append', at: 0, records: [1] });
    if (id !== 'order=plain') member.signal(id, 's');
    member.call(member.attemptOf(id)!, { kind: 'inbox', after: 0, wait: false });
    member.finish(member.attemptOf(id)!, { ok: true, value: null });
  }
  expect(member.read(KEYS.durable)).toHaveLength(5);
  member.skipMs(130_000);
  expect(member.read(KEYS.durable)).toEqual([]);
});

it('a gossip cluster refuses durable runs and signals with the reason', () => {
  const node = new SingleNode(gossipCoordinator, ...schedulerActors(gossipCoordinator.guarantees, {}));
  node.passMs(3_000, 50);
  const request = (message: SchedulerRequest) => node.ask('n1/scheduler', message);
  const reason = expect.stringContaining('a gossip cluster has none');
  expect(request({ type: 'submit', submissionId: 'a', task: ORDER })).toMatchObject({ reason });
  const signal = { id: 's', name: 'go', value: null };
  expect(request({ type: 'signal', executionId: 'mail=b', signal })).toMatchObject({ reason });
  request({ type: 'submit', submissionId: 'b', task: MAIL });
  node.passMs(500, 10);
  const durable = { kind: 'suspended', seen: 0, untilMs: 0 };
  node.node.node.workDone(node.node.works[0]!.workId, { ok: false, error: '', mayHaveHappened: false, durable });
  node.passMs(100, 10);
  expect(request({ type: 'show', executionId: 'mail=b' })).toMatchObject({
    execution: { state: 'FAILED', history: [{ detail: reason }] },
  });
});
