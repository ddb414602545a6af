import { describe, expect, it } from 'vitest';
import type { Message } from '../../../runtime/schema/data.js';
import { KEYS } from '../../store/keys.js';
import { MAIL, Member, SLOTS } from '../../api-actor/member.fixture.js';

describe('a run that is due immediately', () => {
  it('is created at a worker if a slot is free, and is queued otherwise', () => {
    const member = new Member();
    for (const id of ['a', 'b', 'c']) expect(member.submit(id)).toMatchObject({ type: 'accepted' });
    member.passMs(100);
    expect(member.firstStates).toEqual(['RUNNING', 'RUNNING', 'PENDING']);
    expect(member.claimed).toBe(SLOTS);
  });

  it('returns its slot if the submission is a duplicate', () => {
    const member = new Member();
    for (let repetition = 0; repetition <= SLOTS; repetition++) member.submit('a');
    member.submit('b');
    member.passMs(100);
    expect(member.firstStates).toEqual(['RUNNING', 'RUNNING']);
  });
});

describe('when all slots are in use and one was freed recently', () => {
  function busyMember(): Member {
    const member = new Member(1);
    member.send('ended');
    member.endOldestWork();
    member.send('running');
    return member;
  }

  it('submissions wait for the next slots in arrival order', () => {
    const member = busyMember();
    for (const id of ['z', 'a']) member.send(id);
    expect(member.firstStates).toHaveLength(2);
    member.endOldestWork();
    expect(member.node.works).toMatchObject([{ input: { executionId: 'mail=z' } }]);
    member.endOldestWork();
    expect(member.firstStates.slice(2)).toEqual(['RUNNING', 'RUNNING']);
  });

  it('a submission waits at most 100 ms, and later ones do not wait at all', () => {
    const member = busyMember();
    member.send('a');
    member.passMs(100);
    member.send('b');
    expect(member.firstStates.slice(2)).toEqual(['PENDING', 'PENDING']);
  });

  it('submissions keep waiting while slots are being freed, for at most 500 ms', () => {
    const member = busyMember();
    for (const id of 'abcdefgh') member.send(id);
    for (let slots = 0; slots < 6; slots++) {
      member.endOldestWork();
      member.passMs(75);
    }
    expect(member.firstStates.slice(2)).toEqual([...Array(6).fill('RUNNING'), 'PENDING', 'PENDING']);
  });

  it('submissions wait behind a small backlog of due runs, so that it drains', () => {
    const member = new Member(1);
    for (const id of ['running', 'due-1', 'due-2', 'due-3']) member.send(id);
    member.passMs(100);
    member.endOldestWork();
    member.endOldestWork();
    member.send('in-line');
    for (let slots = 0; slots < 2; slots++) {
      member.passMs(60);
      member.endOldestWork();
    }
    expect(member.firstStates).toEqual(['RUNNING', 'PENDING', 'PENDING', 'PENDING', 'RUNNING']);
  });

  it('submissions wait behind a small backlog in the queues', () => {
    const member = new Member(1);
    for (const id of ['running', 'due-1', 'due-2', 'due-3']) member.send(id, { priority: 3 });
    member.passMs(100);
    member.endOldestWork();
    member.endOldestWork();
    member.send('in-line');
    member.endOldestWork();
    member.endOldestWork();
    expect(member.firstStates).toEqual(['RUNNING', 'PENDING', 'PENDING', 'PENDING', 'RUNNING']);
  });

  it('the highest priority gets the next slot, and every run is created at a worker', () => {
    const member = busyMember();
    for (const priority of [5, 6, 9]) member.send(`p${priority}`, { priority });
    for (const priority of [9, 6, 5]) {
      member.endOldestWork();
      expect(member.node.works).toMatchObject([{ input: { executionId: `mail=p${priority}` } }]);
    }
    expect(member.firstStates).toEqual(Array(5).fill('RUNNING'));
  });

  it.each([
    [50, []],
    [0, ['mail=here']],
  ])('a request from another API actor that has waited %i ms is served in order of age', (waitedMs, running) => {
    const member = busyMember();
    member.send('here');
    const request = { type: 'reserve-slots', executionIds: ['mail=elsewhere'], waitMs: 100, waitedMs };
    member.node.tell('n1/dispatcher', request, { correlation: 7 });
    member.endOldestWork();
    expect(member.running).toEqual(running);
  });

  it('urgent submissions that arrive during a pending request lose no slot to others', () => {
    const member = new Member(3);
    member.send('ended');
    member.endOldestWork();
    for (const id of 'abc') member.send(id);
    for (const id of ['usual-1', 'usual-2']) member.send(id);
    for (const id of 'xyz') member.send(id, { priority: 9 });
    member.passMs(10);
    for (const { workId } of member.node.works.splice(0)) member.node.node.workDone(workId, { ok: true, value: null });
    member.passMs(10);
    expect(member.running).toEqual(['mail=x', 'mail=y', 'mail=z']);
  });

  it('urgent submissions get all slots that are freed at the same time', () => {
    const slots = 20;
    const member = new Member(slots);
    const submit = (name: string, priority: number): void => {
      for (let n = 0; n < slots; n++) {
        const message = { type: 'submit', submissionId: `${name}-${n}`, task: { ...MAIL, priority } };
        member.node.tell('n1/scheduler', message);
      }
      member.passMs(15);
    };
    member.send('ended');
    member.endOldestWork();
    submit('running', 5);
    submit('usual', 5);
    submit('urgent', 9);
    for (const { workId } of member.node.works.splice(0)) member.node.node.workDone(workId, { ok: true, value: null });
    member.passMs(10);
    expect(member.running.filter((id) => id.includes('urgent'))).toHaveLength(slots);
  });

  it.each([3, 5])('an urgent submission does not wait behind a due run of priority %i', (priority) => {
    const member = busyMember();
    member.send('due', { priority, schedule: { kind: 'delay', delayMs: 1 } });
    member.send('urgent', { priority: 9 });
    member.endOldestWork();
    expect(member.node.works).toMatchObject([{ input: { executionId: 'mail=urgent' } }]);
  });
});

describe('no slot is leaked', () => {
  const request = { type: 'reserve-slots', executionIds: ['mail=elsewhere'], waitMs: 0 };

  it('after it was reserved for a duplicate submission', () => {
    const member = new Member(1);
    member.send('a');
    member.endOldestWork();
    member.passMs(200);
    member.node.tell('n1/scheduler', { type: 'submit', submissionId: 'a', task: MAIL } as Message);
    member.send('b');
    expect(member.claimed).toBe(2);
  });

  it.each([
    ['twice', [request, { type: 'slot-unused', executionId: 'mail=elsewhere' }, request]],
    ['after it was withdrawn', [{ type: 'slots-unwanted', incarnation: 1, questionId: 7, executionIds: [] }, request]],
  ])('when a request arrives %s', (_, messages) => {
    const member = new Member(1);
    for (const message of messages) member.node.tell('n1/dispatcher', message, { correlation: 7 });
    member.send('a');
    expect(member.claimed).toBe(1);
  });
});

it('writes a run and its index entry in the packed form', () => {
  const member = new Member();
  member.send('a');
  const records = [KEYS.work, KEYS.openRuns].flatMap((prefix) => member.read(prefix));
  expect(records.map(({ value }) => typeof value)).toEqual(['string', 'string']);
});

it('reports the token of the granting dispatcher, even if the last run of a batch got no slot', () => {
  const slots = 4;
  const member = new Member(slots);
  const ids = Array.from({ length: 2 * slots }, (_, n) => `s${n}`);
  // The submissions share a batch, because none waits for another's response.
  ids.forEach((submissionId, n) => {
    const message = { type: 'submit', submissionId, task: MAIL } as Message;
    member.node.tell('n1/scheduler', message, { sequence: 10_000 + n });
  });
  member.passMs(200);
  const given = member.node.observed.flatMap(({ observation }) =>
    observation.type === 'executions-assigned' ? [observation as unknown as { token: number; count: number }] : [],
  );
  const active = member.node.observed.find(({ observation }) => observation.type === 'dispatcher-active');
  const { token } = active?.observation as unknown as { token: number };
  expect(given.map((one) => one.token)).toEqual(given.map(() => token));
  expect(given.reduce((sum, { count }) => sum + count, 0)).toBe(slots);
});
