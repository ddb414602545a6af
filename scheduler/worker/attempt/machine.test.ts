import { describe, expect, it } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { MAIL, Member } from '../../api-actor/member.fixture.js';
import type { RunRecord } from '../../model/run/records.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../options.js';
import { newStoreClient } from '../../../protocols/recipes/client/client.js';
import { OVERDUE_GRACE_MS } from '../../model/executors/work.js';
import { newRun } from '../../model/run/run.js';
import { newAttempt, newBaseState, setPhase } from './state.js';

const GRACE_MS = 1_000;

describe.each([
  { source: 'assigned', assigns: true },
  { source: 'claimed', assigns: false },
])('an overdue $source attempt', ({ assigns }) => {
  function startAborted(): Member {
    const member = new Member(1, { assigns, abortGraceMs: GRACE_MS });
    member.send('a', { timeoutMs: 100, retry: { ...MAIL.retry, maxAttempts: 1 } });
    member.passMs(OVERDUE_GRACE_MS + 500, 20);
    expect([member.node.abortedWorks.length, member.node.cancelledWorks.length]).toEqual([1, 0]);
    return member;
  }

  function historyOf(member: Member): RunRecord['history'] {
    const shown = member.ask('n1/scheduler', { type: 'show', executionId: 'mail=a' } as Message);
    return (shown as unknown as { execution: RunRecord }).execution.history;
  }

  it('times out even if its work succeeds after the abort', () => {
    const member = startAborted();
    member.endOldestWork();
    expect(historyOf(member)).toMatchObject([{ outcome: 'timed-out', detail: 'took longer than 100 ms' }]);
  });

  it('is reported as still running when the grace period expires', () => {
    const member = startAborted();
    member.passMs(GRACE_MS + OVERDUE_GRACE_MS, 20);
    const detail = expect.stringContaining('still running') as string;
    expect(historyOf(member)).toMatchObject([{ outcome: 'timed-out', detail }]);
    expect(member.node.cancelledWorks).toHaveLength(1);
  });
});

it('setPhase counts running attempts and rejects a step backwards', () => {
  const state = { ...newBaseState(DEFAULT_SCHEDULER_OPTIONS), store: newStoreClient() };
  const times = { generation: 0, nominalMs: 0, createdMs: 0, notBeforeMs: 0 };
  const attempt = newAttempt(newRun({ executionId: 'mail=a', task: MAIL, ...times }), 1);
  setPhase(state, attempt, 'running');
  expect(state.running).toBe(1);
  setPhase(state, attempt, 'reporting');
  expect(state.running).toBe(0);
  expect(() => setPhase(state, attempt, 'running')).toThrow('cannot go from reporting to running');
});
