import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { MAIL, Member } from '../../api-actor/member.fixture.js';
import type { TaskDefinition } from '../../model/task.js';
import { exampleRun } from '../../single-node.fixture.js';
import { dueMsOf, KEYS, lastPartOf } from '../../store/keys.js';
import { putInPlace } from '../../store/places.js';
import type { RunRecord } from '../../model/run/records.js';

const HOUR_MS = 3_600_000;

/** A run that was created while the clocks were an hour ahead of the member's clock. */
function createdAhead(id: string, task: Partial<TaskDefinition> = {}, waitMs = 0): RunRecord {
  const made = exampleRun(`mail=${id}`, 'PENDING', HOUR_MS);
  return { ...made, task: { ...MAIL, timeoutMs: HOUR_MS, ...task }, notBeforeMs: HOUR_MS + waitMs };
}

function file(member: Member, runs: readonly RunRecord[]): void {
  member.write(runs.flatMap((one) => putInPlace(one, 1, 0)));
}

/** Sends the dispatcher the wrong time and then the correct one. */
function correctClock(member: Member): void {
  for (const epochMs of [HOUR_MS, 0]) {
    member.node.tell('n1/dispatcher', { type: 'cluster-time', epochMs } as Message, { from: 'n1/clock' });
  }
}

function afterCorrection(runs: readonly RunRecord[], slots = 2): Member {
  const member = new Member(slots);
  correctClock(member);
  file(member, runs);
  member.passMs(4_000, 5);
  return member;
}

function waiting(member: Member): ReadonlyMap<string, number> {
  const entries = [KEYS.due, KEYS.queued].flatMap((prefix) => member.read(prefix));
  return new Map(entries.map(({ key }) => [lastPartOf(key), dueMsOf(key)]));
}

describe('after clocks that were ahead are set back', () => {
  it('runs without a delay start immediately, whether or not they are in a queue', () => {
    const member = afterCorrection([createdAhead('plain'), createdAhead('urgent', { priority: 8 })]);
    expect(member.running.toSorted()).toEqual(['mail=plain', 'mail=urgent']);
  });

  it('a workflow run starts', () => {
    const { executor, retry, timeoutMs, leaseMs, simulate } = createdAhead('step').task;
    const step = { id: 'one', after: [], when: 'succeeded', executor, retry, timeoutMs, leaseMs, simulate } as const;
    const member = afterCorrection([createdAhead('run', { executor: { kind: 'workflow', steps: [step] } })]);
    expect(member.running).toEqual(['mail=run+one']);
  });

  it('a retry waits for its backoff, and for less than twice that', () => {
    const failure = {
      attempt: 1,
      worker: 'n1',
      startedMs: 0,
      endedMs: HOUR_MS,
      outcome: 'failed',
      detail: '',
    } as const;
    const member = afterCorrection([{ ...createdAhead('again', {}, 20_000), attempt: 1, history: [failure] }]);
    member.passMs(15_000, 20);
    expect(member.running).toEqual([]);
    member.passMs(20_000, 20);
    expect(member.running).toEqual(['mail=again']);
  });

  it('a tick in the future keeps its time', () => {
    const schedule = { kind: 'cron', expression: '0 * * * *', timeZone: 'UTC' } as const;
    const policies = { misfire: 'skip', misfireGraceMs: 0, overlap: 'allow' } as const;
    const tick = { ...createdAhead('tick', { schedule: { ...schedule, ...policies } }), nominalMs: HOUR_MS };
    expect([...waiting(afterCorrection([tick])).values()]).toEqual([HOUR_MS]);
  });

  it('runs keep their order, even through a second correction', () => {
    const inOrder = ['z', 'm', 'a', 'k'].map((id, n) => ({
      ...createdAhead(id),
      createdMs: HOUR_MS + n,
      notBeforeMs: HOUR_MS + n,
    }));
    const once = { ...createdAhead('x'), createdMs: 2 * HOUR_MS, notBeforeMs: HOUR_MS + 9 };
    const left = waiting(afterCorrection([...inOrder, once], 1));
    expect([...left.keys()]).toEqual(['mail=m', 'mail=a', 'mail=k', 'mail=x']);
    expect(Math.max(...left.values())).toBeLessThan(60_000);
  });

  it('a dispatcher that never saw the wrong time detects it from the waiting runs', () => {
    const member = new Member();
    file(member, [createdAhead('urgent', { priority: 8 })]);
    member.passMs(61_000, 50);
    expect(member.running).toEqual(['mail=urgent']);
  });

  it('all affected runs are found in any mix of queues, and no other run is moved', async () => {
    const group = fc.record({
      priority: fc.constantFrom(3, 5, 8),
      delayMs: fc.constantFrom(0, 0, -HOUR_MS, -HOUR_MS / 2, 1, 9 * HOUR_MS),
      count: fc.constantFrom(1, 70, 150),
    });
    await fc.assert(
      fc.property(fc.array(group, { minLength: 2, maxLength: 5 }), (groups) => {
        const runs = groups.flatMap(({ priority, delayMs, count }, of) => {
          const schedule = delayMs === 0 ? MAIL.schedule : ({ kind: 'delay', delayMs: HOUR_MS + delayMs } as const);
          return Array.from({ length: count }, (_, n) => ({
            ...createdAhead(`${of}-${n}`, { priority, schedule }, delayMs),
            createdMs: delayMs === 0 ? HOUR_MS : 0,
          }));
        });
        const dueMs = waiting(afterCorrection(runs, 1));
        for (const { executionId, task, notBeforeMs } of runs) {
          const foundMs = dueMs.get(executionId) ?? 0;
          if (task.schedule.kind === 'now') expect(foundMs).toBeLessThan(60_000);
          else expect(foundMs).toBe(notBeforeMs);
        }
      }),
      { numRuns: 20 },
    );
  });
});
