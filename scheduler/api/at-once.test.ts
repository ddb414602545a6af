import { describe, expect, it } from 'vitest';
import { PACKING_VERSION } from '../../protocols/coordinator/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../runtime/data.js';
import { DEFAULT_LEASE_MS } from '../definitions/task.js';
import { LonelyNode, taskOf } from '../lonely-node.fixture.js';
import { schedulerActors } from '../program.js';
import { KEYS } from '../store/keys.js';
import { put } from '../store/operations.js';

const SLOTS = 2;
/** With a shorter lease its worker would announce itself anew, and slots that were given meanwhile would lapse. */
const MAIL = { ...taskOf('mail'), leaseMs: DEFAULT_LEASE_MS };

/** A member that has a dispatcher, and a worker. */
class Member extends LonelyNode {
  constructor(slots = SLOTS, version = PACKING_VERSION) {
    super(raftCoordinator, ...schedulerActors(raftCoordinator.guarantees, { slots }));
    this.write([put(KEYS.clusterVersion, { version })]);
    this.passMs(5_000, 20);
  }
  submit(submissionId: string): Message | undefined {
    return this.ask('n1/scheduler', { type: 'submit', submissionId, task: MAIL } as Message);
  }
  /** Does not wait for the answer. */
  send(submissionId: string, fields: object = {}): void {
    this.node.tell('n1/scheduler', { type: 'submit', submissionId, task: { ...MAIL, ...fields } } as Message);
    this.passMs(10);
  }
  endOldestWork(): void {
    this.node.node.workDone(this.node.works.shift()!.workId, { ok: true, value: null });
    this.passMs(10);
  }
  /** The state of each execution when it was first seen. */
  get firstStates(): readonly string[] {
    const states = new Map<string, string>();
    for (const { observation } of this.node.observed) {
      if (observation.type !== 'execution-changed') continue;
      const { executionId, state } = observation as unknown as { readonly executionId: string; readonly state: string };
      if (!states.has(executionId)) states.set(executionId, state);
    }
    return [...states.values()];
  }
}

describe('what is to run now', () => {
  it('is made with its worker where that has a slot free, and waits otherwise', () => {
    const member = new Member();
    for (const id of ['a', 'b', 'c']) expect(member.submit(id)).toMatchObject({ type: 'accepted' });
    member.passMs(100);
    expect(member.firstStates).toEqual(['RUNNING', 'RUNNING', 'PENDING']);
    expect(member.node.works).toHaveLength(SLOTS);
  });

  it('gives its slot back where it was there already', () => {
    const member = new Member();
    for (let repetition = 0; repetition <= SLOTS; repetition++) member.submit('a');
    member.submit('b');
    member.passMs(100);
    expect(member.firstStates).toEqual(['RUNNING', 'RUNNING']);
  });
});

describe('where all slots are taken, and one has just changed hands', () => {
  function busyMember(): Member {
    const member = new Member(1);
    member.send('ended');
    member.endOldestWork();
    member.send('running');
    return member;
  }

  it('submissions wait for the next slots, in their order', () => {
    const member = busyMember();
    for (const id of ['z', 'a']) member.send(id);
    expect(member.firstStates).toHaveLength(2);
    member.endOldestWork();
    expect(member.node.works).toMatchObject([{ input: { executionId: 'mail=z' } }]);
    member.endOldestWork();
    expect(member.firstStates.slice(2)).toEqual(['RUNNING', 'RUNNING']);
  });

  it('they wait a tenth of a second at most, and those that follow not at all', () => {
    const member = busyMember();
    member.send('a');
    member.passMs(100);
    member.send('b');
    expect(member.firstStates.slice(2)).toEqual(['PENDING', 'PENDING']);
  });

  it('they stay in line while slots keep coming, for three tenths of a second in all', () => {
    const member = busyMember();
    for (const id of 'abcdef') member.send(id);
    for (let slots = 0; slots < 4; slots++) {
      member.endOldestWork();
      member.passMs(70);
    }
    expect(member.firstStates.slice(2)).toEqual([...Array(4).fill('RUNNING'), 'PENDING', 'PENDING']);
  });

  it('they stay in line behind a few that are due, so that those drain', () => {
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

  it('what is urgent does not wait, and has the next slot', () => {
    const member = busyMember();
    member.send('usual');
    member.send('urgent', { priority: 9 });
    member.endOldestWork();
    expect(member.node.works).toMatchObject([{ input: { executionId: 'mail=urgent' } }]);
  });
});

describe('no slot lies idle', () => {
  const question = { type: 'reserve-slots', executionIds: ['mail=elsewhere'], waitMs: 0 };

  it('after a repetition has had it', () => {
    const member = new Member(1);
    member.send('a');
    member.endOldestWork();
    member.passMs(200);
    member.node.tell('n1/scheduler', { type: 'submit', submissionId: 'a', task: MAIL } as Message);
    member.send('b');
    expect(member.node.works).toHaveLength(1);
  });

  it.each([
    ['twice', [question, { type: 'slot-unused', executionId: 'mail=elsewhere' }, question]],
    ['after it was withdrawn', [{ type: 'slots-unwanted', incarnation: 1, questionId: 7, executionIds: [] }, question]],
  ])('where a question comes %s', (_, messages) => {
    const member = new Member(1);
    for (const message of messages) member.node.tell('n1/dispatcher', message, { correlation: 7 });
    member.send('a');
    expect(member.node.works).toHaveLength(1);
  });
});

it('writes nothing packed while a node may be there that cannot read it', () => {
  const formsAt = (version: number): readonly string[] => {
    const member = new Member(SLOTS, version);
    member.send('a');
    return [KEYS.work, KEYS.openExecutions].flatMap((prefix) => member.read(prefix)).map(({ value }) => typeof value);
  };
  expect(formsAt(PACKING_VERSION - 1)).toEqual(['object', 'object']);
  expect(formsAt(PACKING_VERSION)).toEqual(['string', 'string']);
});

it('names the dispatcher that gave the slots, also where the last of a batch had none', () => {
  const slots = 4;
  const member = new Member(slots);
  const ids = Array.from({ length: 2 * slots }, (_, n) => `s${n}`);
  // They travel together, since none waits for the answer to another.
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
