import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import type { Message } from '../../../runtime/schema/data.js';
import { MAIL, Member } from '../../api-actor/member.fixture.js';
import type { WorkInput } from '../../model/executors/work.js';
import { workerKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';

const SLOTS = 6;

function submit(member: Member, name: string, count: number, fields: object = {}): void {
  for (let n = 0; n < count; n++) {
    const task = { ...MAIL, ...fields };
    member.node.tell('n1/scheduler', { type: 'submit', submissionId: `${name}-${n}`, task } as Message);
  }
}

/** A member whose slots were all granted 10 ms ago, with `waiting` submissions waiting for a slot. */
function busyMember(waiting = 2 * SLOTS, member = new Member(SLOTS)): Member {
  member.send('ended');
  member.endOldestWork();
  submit(member, 'running', SLOTS);
  member.passMs(5);
  submit(member, 'waiting', waiting);
  member.passMs(5);
  return member;
}

/** How many of the waiting submissions have reached the worker. */
function countGiven(member: Member): number {
  return member.claimed - 1 - SLOTS;
}

/**
 * Sends `work-ended` for these attempts and waits briefly. Returns how many waiting submissions have reached the
 * worker.
 */
function givenAfter(member: Member, places: readonly number[], workMs: number): number {
  const attempts = places.map((place) => {
    const { executionId, fencingToken } = member.node.works[place]!.input as WorkInput;
    return { executionId, token: fencingToken };
  });
  member.node.tell('n1/dispatcher', { type: 'work-ended', attempts, workMs } as Message, { from: 'n1/runner' });
  member.passMs(3);
  return countGiven(member);
}

describe('a slot that is freed while requests are waiting', () => {
  it('waits for most of the slots granted with it, if the tasks are short', () => {
    const member = busyMember();
    expect([[0], [1, 2, 3], [4]].map((places) => givenAfter(member, places, 1))).toEqual([0, 0, 5]);
  });

  it('is granted in the same way beside an idle worker that cannot run the task', () => {
    const member = new Member(SLOTS);
    const announcement = { session: 's', slots: 100, offer: { types: ['function other'] } };
    const host = { node: 'n1', session: 'gone' };
    member.write([put(workerKey('@idle'), { ...announcement, host })]);
    busyMember(2 * SLOTS, member);
    expect([[0], [1, 2, 3], [4]].map((places) => givenAfter(member, places, 1))).toEqual([0, 0, 5]);
    expect(member.firstStates).not.toContain('PENDING');
  });

  it('waits no longer than its own round trip took', () => {
    const member = busyMember();
    expect(givenAfter(member, [0], 1)).toBe(0);
    member.passMs(10);
    expect(countGiven(member)).toBe(1);
  });

  it('is granted immediately if the tasks take longer', () => expect(givenAfter(busyMember(), [0], 5)).toBe(1));

  it('is granted immediately if there are enough slots for all requests', () =>
    expect(givenAfter(busyMember(2), [0, 1], 1)).toBe(2));
});

it('for any arrival and completion times, slots are never overbooked and never idle for long', async () => {
  const fields = fc.record(
    { priority: fc.constantFrom(3, 5, 8), limit: fc.constant({ key: 'wide', atOnce: 2 * SLOTS }) },
    { requiredKeys: [] },
  );
  const step = fc.record({ fields, comes: fc.nat(9), ends: fc.nat(SLOTS), pauseMs: fc.constantFrom(0, 1, 2, 5, 30) });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 8, maxLength: 20 }), (steps) => {
      const member = new Member(SLOTS);
      let open = 0;
      let done = 0;
      const pass = (ms: number): void => {
        for (let passed = 0; passed < ms; passed++) {
          member.passMs(1);
          expect(member.claimed - done).toBeLessThanOrEqual(SLOTS);
        }
      };
      steps.forEach(({ fields: own, comes, ends, pauseMs }, n) => {
        submit(member, `s${n}`, comes, { ...own, timeoutMs: 60_000 });
        const ended = member.node.works.splice(0, ends);
        for (const { workId } of ended) member.node.node.workDone(workId, { ok: true, value: null });
        open += comes - ended.length;
        done += ended.length;
        pass(pauseMs);
      });
      pass(30);
      expect(member.running).toHaveLength(Math.min(open, SLOTS));
    }),
    { numRuns: sized(30, 300) },
  );
});
