import { expect, it } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { MAIL, Member } from '../../api-actor/member.fixture.js';
import type { RunRecord } from '../../model/run/records.js';
import type { AttemptResult, WorkInput } from '../../model/executors/work.js';

const ONCE = { retry: { ...MAIL.retry, maxAttempts: 1 }, timeoutMs: 60_000 };

class Snoozing extends Member {
  /** Ends the oldest running attempt and returns its input. */
  end(result: AttemptResult, thenMs = 20): WorkInput {
    const { workId, input } = this.node.works.shift()!;
    this.node.node.workDone(workId, result);
    this.passMs(thenMs, 2);
    return input as unknown as WorkInput;
  }
  snooze(snoozeMs: number, fields: object = {}): WorkInput {
    return this.end({ ok: false, error: '', mayHaveHappened: true, snoozeMs, ...fields });
  }
  show(id: string): RunRecord {
    const shown = this.ask('n1/scheduler', { type: 'show', executionId: `mail=${id}` } as Message);
    return (shown as unknown as { execution: RunRecord }).execution;
  }
}

it('a run with one attempt can snooze many times, with increasing tokens and no growth in its history', () => {
  const member = new Snoozing();
  member.send('a', ONCE);
  const starts = Array.from({ length: 120 }, (_, n) => member.snooze(0, { progress: n }));
  member.endOldestWork();
  expect(new Set(starts.map(({ attempt }) => attempt))).toEqual(new Set([1]));
  expect(starts.every(({ fencingToken }, n) => fencingToken > (starts[n - 1]?.fencingToken ?? 0))).toBe(true);
  expect(starts.at(-1)?.checkpoint).toBe(118);
  const history = [{ outcome: 'succeeded' }];
  expect(member.show('a')).toMatchObject({ state: 'SUCCEEDED', attempt: 1, history, snooze: { count: 120 } });
});

it('a snoozing run holds neither its slot nor its limit', () => {
  const member = new Snoozing(1);
  for (const id of 'ab') member.send(id, { ...ONCE, limit: { key: 'api', atOnce: 1 } });
  member.snooze(2_000);
  expect(member.running).toEqual(['mail=b']);
  member.endOldestWork();
  member.passMs(1_800, 20);
  expect([member.running, member.show('a').state]).toEqual([[], 'PENDING']);
  member.passMs(400, 20);
  expect(member.running).toEqual(['mail=a']);
});

it('a snooze neither opens a circuit breaker nor waits for the retry budget', () => {
  const member = new Snoozing();
  const retryBudget = { percent: 0, floor: 1, perMs: 1_000 };
  member.send('a', {
    timeoutMs: 60_000,
    limit: { key: 'api', retryBudget, breaker: { failures: 2, pauseMs: 60_000 } },
  });
  member.passMs(100, 5);
  member.end({ ok: false, error: 'no', mayHaveHappened: false }, 2_000);
  const attempts = Array.from({ length: 5 }, () => member.snooze(0).attempt);
  expect([attempts, member.running]).toEqual([[2, 2, 2, 2, 2], ['mail=a']]);
  expect(member.node.types()).not.toContain('breaker-opened');
});

it("a snooze does not count toward a rollout version's statistics", () => {
  const member = new Snoozing();
  const rollout = { name: 'mail', stable: 'v1', versions: [{ name: 'v2', weight: 100, executor: MAIL.executor }] };
  const rollBack = { window: 20, failures: 2, slow: 5 };
  member.send('a', { timeoutMs: 60_000, rollout: { ...rollout, rollBack } });
  member.passMs(100, 5);
  member.end({ ok: false, error: 'no', mayHaveHappened: false }, 1_000);
  for (let n = 0; n < 5; n++) member.snooze(0);
  member.passMs(1_000, 20);
  expect(member.show('a').versions).toEqual(['v2', 'v2']);
  expect(member.read('scheduler/rollouts/')[0]?.value).toMatchObject({ standing: { versions: [{ attempts: 1 }] } });
});

it('a step that is cancelled while it snoozes is compensated', () => {
  const member = new Snoozing();
  const work = { executor: MAIL.executor, leaseMs: 500, simulate: MAIL.simulate, ...ONCE };
  const steps = [{ id: 'book', after: [], when: 'succeeded', ...work, undo: work }];
  member.send('trip', { executor: { kind: 'workflow', steps }, ...ONCE, timeoutMs: 1_000 });
  member.passMs(100, 5);
  member.snooze(60_000);
  member.passMs(2_000, 20);
  expect(member.running).toEqual(['mail=trip+book+undo']);
});
