import { describe, expect, it } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { MAIL, Member } from '../../api-actor/member.fixture.js';
import { KEYS } from '../../store/keys.js';
import type { RunRecord } from '../../model/run/records.js';

const GRACE_MS = 5_000;
const ONCE = { retry: { ...MAIL.retry, maxAttempts: 1 }, timeoutMs: 60_000 };
const LIMITED = { ...ONCE, limit: { key: 'database', atOnce: 1 } };
const WORK = { executor: MAIL.executor, leaseMs: 500, simulate: MAIL.simulate, ...ONCE };

function saga(stepTimeoutMs: number, timeoutMs: number): object {
  const step = { id: 'book', after: [], when: 'succeeded', ...WORK, timeoutMs: stepTimeoutMs, undo: WORK };
  return { executor: { kind: 'workflow', steps: [step] }, ...ONCE, timeoutMs };
}

/** A member whose attempts ignore the abort signal, and end only when the test ends them. */
class Stubborn extends Member {
  constructor(slots = 4) {
    super(slots, { abortGraceMs: GRACE_MS });
  }
  cancel(id: string): void {
    this.ask('n1/scheduler', { type: 'cancel', executionId: `mail=${id}` } as Message);
  }
  show(id: string): RunRecord {
    const shown = this.ask('n1/scheduler', { type: 'show', executionId: `mail=${id}` } as Message);
    return (shown as unknown as { execution: RunRecord }).execution;
  }
}

describe.each([
  { held: 'its limit', slots: 4, fields: LIMITED },
  { held: 'its slot', slots: 1, fields: ONCE },
])('work that does not stop keeps $held', ({ slots, fields }) => {
  function start(end: string): Stubborn {
    const member = new Stubborn(slots);
    member.send('a', end === 'timeout' ? { ...fields, timeoutMs: 100 } : fields);
    member.send('b', fields);
    if (end === 'cancellation') member.cancel('a');
    member.passMs(3_000, 20);
    expect([member.running, member.node.abortedWorks.length]).toEqual([['mail=a'], 1]);
    return member;
  }

  it.each([
    ['timeout', 'FAILED'],
    ['cancellation', 'CANCELLED'],
  ])('after a %s, until it ends', (end, state) => {
    const member = start(end);
    member.endOldestWork();
    member.passMs(100, 5);
    expect([member.running, member.show('a').state]).toEqual([['mail=b'], state]);
  });

  it.each(['timeout', 'cancellation'])('after a %s, but only for the grace period', (end) => {
    const member = start(end);
    member.passMs(GRACE_MS, 20);
    expect([member.running, member.node.cancelledWorks.length]).toEqual([['mail=a', 'mail=b'], 1]);
  });
});

it('a cancelled run ends immediately, and is not listed as running', () => {
  const member = new Stubborn();
  member.send('a', LIMITED);
  member.cancel('a');
  expect(member.show('a').state).toBe('CANCELLED');
  const listed = member.ask('n1/scheduler', { type: 'list', state: 'RUNNING', limit: 10 } as Message);
  expect(listed).toMatchObject({ open: [] });
  expect(member.node.types()).not.toContain('record-damaged');
});

it('a run fails without a retry if its attempt outlasts the grace period', () => {
  const member = new Stubborn();
  member.send('a', { timeoutMs: 100 });
  member.passMs(GRACE_MS, 20);
  expect(member.running).toHaveLength(1);
  member.passMs(3_000, 20);
  expect([member.running.length, member.show('a').state]).toEqual([1, 'FAILED']);
  const detail = expect.stringContaining('still running after `abortGraceMs` (5000)') as string;
  expect(member.show('a').history).toMatchObject([{ outcome: 'timed-out', isStillRunning: true, detail }]);
});

describe.each([
  { end: 'times out', fields: saga(100, 60_000) },
  { end: 'passes the deadline of its workflow', fields: saga(60_000, 300) },
  { end: 'is cancelled with its workflow', fields: saga(60_000, 60_000), isCancelled: true },
])('a step that $end', ({ fields, isCancelled }) => {
  // The compensation also waits for the step's request.
  const waitMs = GRACE_MS + 1_000;
  function start(): Stubborn {
    const member = new Stubborn();
    member.send('trip', fields);
    member.passMs(100, 5);
    if (isCancelled) member.cancel('trip');
    member.passMs(4_000, 20);
    expect(member.running).toEqual(['mail=trip+book']);
    return member;
  }

  it('is compensated after it has stopped', () => {
    const member = start();
    member.endOldestWork();
    member.passMs(waitMs, 20);
    expect(member.running).toEqual(['mail=trip+book+undo']);
    member.endOldestWork();
    member.passMs(100, 5);
    expect(member.show('trip').undo?.state).toBe('UNDONE');
  });

  it('is not reported as compensated if it outlasts the grace period, and a retry compensates it again', () => {
    const member = start();
    // A cancelled step first gets the same time to finish.
    member.passMs(isCancelled ? 2 * GRACE_MS : GRACE_MS, 20);
    member.passMs(waitMs, 20);
    member.endOldestWork();
    member.endOldestWork();
    member.passMs(100, 5);
    const { undo, history } = member.show('trip');
    expect(undo?.state).toBe('UNDO_FAILED');
    expect(history[0]?.detail).toContain('step book had not stopped');
    const retry = { type: 'retry-run', submissionId: 'again', executionId: 'mail=trip' };
    const { executionId } = member.ask('n1/scheduler', retry) as unknown as RunRecord;
    member.passMs(waitMs, 20);
    expect(member.running).toEqual([`${executionId}+book+undo`]);
    member.endOldestWork();
    member.passMs(100, 5);
    expect(member.show(executionId.slice('mail='.length)).undo?.state).toBe('UNDONE');
  });
});

it('the hold of a worker that has restarted is released', () => {
  const member = new Stubborn();
  member.send('a', LIMITED);
  member.cancel('a');
  expect(member.read(KEYS.work)).toHaveLength(1);
  member.write([{ kind: 'put', key: `${KEYS.workers}n1`, value: { session: 'next', slots: 2 }, leaseId: '' }]);
  member.passMs(1_000, 20);
  expect(member.read(KEYS.work)).toEqual([]);
});
