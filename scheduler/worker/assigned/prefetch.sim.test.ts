import { expect, it } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { MAIL, Member } from '../../api-actor/member.fixture.js';
import { KEYS, lastPartOf } from '../../store/keys.js';
import type { Announcement } from '../../model/run/records.js';
import type { WorkInput } from '../../model/executors/work.js';
import { PREFETCH_WAIT_MS } from './prefetch.js';

const LONG = { timeoutMs: 60_000 };
const ONCE = { retry: { ...MAIL.retry, maxAttempts: 1 } };
const WORK = { executor: MAIL.executor, leaseMs: MAIL.leaseMs, simulate: MAIL.simulate, ...ONCE, ...LONG };
const STEP = { id: 'only', after: [], when: 'succeeded', ...WORK };

function workflowOf(step: object, timeoutMs: number): object {
  return { executor: { kind: 'workflow', steps: [step] }, ...ONCE, timeoutMs };
}

/** A member with one slot that has just run short tasks at 50 per second. */
class Busy extends Member {
  constructor(prefetch: number) {
    super(1, { prefetch });
    for (let n = 0; n < 52; n++) {
      this.send(`brief-${n}`);
      this.endOldestWork();
    }
  }
  get depth(): number {
    return (this.read(KEYS.workers)[0]!.value as Announcement).prefetch ?? 0;
  }
  get given(): readonly string[] {
    return this.read(KEYS.work).map(({ key }) => lastPartOf(key));
  }
  show(executionId: string): Message | undefined {
    return this.ask('n1/scheduler', { type: 'show', executionId } as Message);
  }
}

it('prefetches 100 ms of work, up to the configured maximum, and nothing when idle', () => {
  const members = [0, 2, 100].map((prefetch) => new Busy(prefetch));
  expect(members.map(({ depth }) => depth)).toEqual([0, 2, 5]);
  for (const member of members) member.passMs(2_000, 10);
  expect(members.map(({ depth }) => depth)).toEqual([0, 0, 0]);
});

it('starts the next attempt as soon as a slot is free, without a store write in between', () => {
  const member = new Busy(2);
  for (const id of 'abcd') member.send(id);
  expect([member.running, member.given]).toEqual([['mail=a'], ['mail=a', 'mail=b', 'mail=c']]);
  member.node.node.workDone(member.node.works.shift()!.workId, { ok: true, value: null });
  member.node.advance(0);
  expect(member.running).toEqual(['mail=b']);
});

it('returns an attempt that is stuck behind long work, and the run keeps its attempt and its queue position', () => {
  const member = new Busy(1);
  member.send('long', LONG);
  member.send('once', ONCE);
  member.send('later');
  member.passMs(PREFETCH_WAIT_MS);
  expect([member.depth, member.given]).toEqual([0, ['mail=long']]);
  member.endOldestWork();
  member.endOldestWork();
  const history = [{ outcome: 'handed-over' }, { outcome: 'succeeded' }];
  expect(member.show('mail=once')).toMatchObject({ execution: { state: 'SUCCEEDED', history } });
});

it('returns prefetched attempts immediately when it drains', () => {
  const member = new Busy(2);
  for (const id of 'ab') member.send(id);
  member.ask('n1/runner', { type: 'drain' });
  member.passMs(10);
  expect(member.show('mail=b')).toMatchObject({ execution: { state: 'PENDING' } });
});

it('returns a prefetched durable run without a history entry', () => {
  const member = new Busy(2);
  member.send('a');
  member.send('b', { durable: true });
  expect(member.given).toEqual(['mail=a', 'mail=b']);
  member.ask('n1/runner', { type: 'drain' });
  member.passMs(10);
  expect(member.show('mail=b')).toMatchObject({ execution: { state: 'PENDING', history: [] } });
});

it.each([
  ['a', 'b'],
  ['b', 'c'],
])('if %s is cancelled, %s starts next', (cancelled, next) => {
  const member = new Busy(2);
  for (const id of 'abc') member.send(id);
  member.ask('n1/scheduler', { type: 'cancel', executionId: `mail=${cancelled}` } as Message);
  member.passMs(10);
  member.endOldestWork();
  expect(member.running).toEqual([`mail=${next}`]);
});

it('the time that a prefetched step waits counts against its deadline', () => {
  const member = new Busy(2);
  member.send('long', LONG);
  member.send('run', workflowOf(STEP, 1_000));
  member.passMs(300);
  member.endOldestWork();
  expect((member.node.works[0]!.input as WorkInput).timeoutMs).toBeCloseTo(700, -2);
});

it.each([
  ['a rate', { starts: 1, perMs: 2_000 }],
  ['a breaker', { breaker: { failures: 1, pauseMs: 20_000 } }],
])('a run limited by %s is not prefetched, and neither are the runs behind it', (_, bound) => {
  const member = new Busy(4);
  member.send('long', LONG);
  member.send('paced', { limit: { key: 'api', ...bound } });
  member.send('later');
  member.passMs(100);
  expect(member.given).toEqual(['mail=long']);
  member.endOldestWork();
  expect(member.running).toEqual(['mail=paced']);
});

it('a saga does not compensate a step that was returned unstarted and then failed without any effect', () => {
  const member = new Busy(2);
  member.send('long', LONG);
  member.send('run', workflowOf({ ...STEP, undo: WORK }, 60_000));
  member.passMs(PREFETCH_WAIT_MS + 100);
  member.endOldestWork();
  member.node.node.workDone(member.node.works.shift()!.workId, { ok: false, error: 'no', mayHaveHappened: false });
  member.passMs(100);
  expect(member.show('mail=run')).toMatchObject({ execution: { state: 'FAILED' } });
});
