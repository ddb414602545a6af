import { describe, expect, it } from 'vitest';
import type { StateMachine } from './machine.js';
import { MemberUnderTest } from './member.fixture.js';
import type { RaftMessageOf } from './messages.js';
import type { RaftParameters } from './parameters.js';

const propose = (requestId: string, command: RaftMessageOf<'propose'>['command'] = 1): RaftMessageOf<'propose'> => ({
  type: 'propose',
  requestId,
  command,
});

/** A follower of n2 that has applied one entry: request `r1-0`, with result 0. */
function following(options: Partial<RaftParameters> = {}): MemberUnderTest {
  const member = new MemberUnderTest(undefined, undefined, options);
  member.append('n2', 1, [0, 0], [1], 1);
  member.sync();
  return member;
}

/** The requests forwarded to n2. */
const forwarded = ({ driven }: MemberUnderTest) =>
  driven.sent.filter(({ to, correlation }) => to === 'n2/raft' && correlation > 0);
function answerForwarded(member: MemberUnderTest, nth: number, requestId: string): void {
  const correlation = -(forwarded(member)[nth]?.correlation ?? 0);
  const answer = { type: 'proposed', requestId, index: 9, result: 1 } as const;
  member.driven.tell('n1/raft', answer, { from: 'n2/raft', correlation });
}

describe('a request', () => {
  it('of any kind needs an id of 1 to 256 characters', () => {
    const leader = new MemberUnderTest().lead();
    leader.accept('n2', 1);
    const kinds = (requestId: string) =>
      [
        propose(requestId),
        { type: 'register-session', requestId },
        { type: 'change-configuration', requestId, changes: [], transition: 'auto' },
      ] as const;
    let question = 0;
    const answers = (requestId: string): unknown[] => {
      const asked = kinds(requestId).map((message) => {
        leader.ask(++question, message);
        return question;
      });
      leader.sync();
      return asked.map((one) => leader.answerTo(one));
    };
    for (const name of ['', 'x'.repeat(257)]) {
      expect(answers(name)).toMatchObject(Array(3).fill({ type: 'propose-failed', requestId: name, error: 'invalid' }));
    }
    expect(leader.terms).toEqual([1]);
    leader.ask(90, propose('x'.repeat(256)));
    expect(leader.terms).toEqual([1, 1]);
  });

  it('is limited to maxCommandBytes, including its id', () => {
    const leader = new MemberUnderTest(undefined, undefined, { maxCommandBytes: 100 }).lead();
    leader.ask(1, propose('r', 'x'.repeat(98)));
    expect(leader.answerTo(1)).toMatchObject({ type: 'propose-failed', error: 'invalid' });
    leader.ask(2, propose('r', 'x'.repeat(97)));
    expect(leader.terms).toEqual([1, 1]);
  });

  it('has at most 16 waiting callers, and the next gets unknown', () => {
    const leader = new MemberUnderTest().lead();
    for (let question = 1; question <= 17; question++) leader.ask(question, propose('r'));
    leader.sync();
    expect(leader.answerTo(17)).toMatchObject({ type: 'propose-failed', requestId: 'r', error: 'unknown' });
    leader.accept('n2', 2);
    for (let question = 1; question <= 16; question++) {
      expect(leader.answerTo(question)).toMatchObject({ type: 'proposed', index: 2 });
    }
    expect(leader.terms).toEqual([1, 1]);
  });

  it('that was applied locally is answered without the leader', () => {
    const member = following();
    member.ask(1, propose('r1-0', member.state.log.entries[0].command));
    expect(member.answerTo(1)).toEqual({ type: 'proposed', requestId: 'r1-0', index: 1, result: 0 });
    expect(forwarded(member)).toEqual([]);
    member.ask(2, propose('another', { some: 'command' }));
    expect(forwarded(member).map(({ message }) => message)).toEqual([
      { ...propose('another', { some: 'command' }), direct: true },
    ]);
  });
});

describe('request limits', () => {
  it('cap the proposals pending at a leader until some commit', () => {
    const leader = new MemberUnderTest(undefined, undefined, { maxWaiting: 2 }).lead();
    for (const n of [1, 2, 3]) leader.ask(n, propose(`r${n}`));
    expect(leader.terms).toEqual([1, 1, 1]);
    leader.sync();
    expect(leader.answerTo(3)).toMatchObject({ type: 'propose-failed', requestId: 'r3', error: 'unavailable' });
    leader.accept('n2', 2);
    for (const n of [4, 5]) leader.ask(n, propose(`r${n}`));
    expect(leader.terms).toEqual([1, 1, 1, 1]);
  });

  it('cap the forwarded requests until some get responses', () => {
    const member = following({ maxWaiting: 2 });
    for (const n of [1, 2, 3]) member.ask(n, propose(`r${n}`));
    expect(forwarded(member)).toHaveLength(2);
    expect(member.answerTo(3)).toMatchObject({ type: 'propose-failed', requestId: 'r3', error: 'unavailable' });
    answerForwarded(member, 1, 'r2');
    expect(member.answerTo(2)).toMatchObject({ type: 'proposed', requestId: 'r2' });
    for (const n of [4, 5]) member.ask(n, propose(`r${n}`));
    expect(forwarded(member)).toHaveLength(3);
  });

  it('allow a single forwarded request of any size', () => {
    const member = following({ maxUncommittedBytes: 10 });
    member.ask(1, propose('a', 'x'.repeat(90)));
    member.ask(2, propose('b'));
    expect(forwarded(member)).toHaveLength(1);
    expect(member.answerTo(2)).toMatchObject({ type: 'propose-failed', reason: 'over-quota' });
  });

  it('cap the forwarded bytes, and a response frees only its own', () => {
    const member = following({ maxUncommittedBytes: 200 });
    member.ask(1, propose('a', 'x'.repeat(90)));
    member.ask(2, propose('b', 'x'.repeat(50)));
    answerForwarded(member, 1, 'b');
    member.ask(3, propose('c', 'x'.repeat(120)));
    expect(member.answerTo(3)).toMatchObject({ type: 'propose-failed', reason: 'over-quota' });
    member.ask(4, propose('d', 'x'.repeat(100)));
    expect(forwarded(member)).toHaveLength(3);
  });
});

describe('a packed command', () => {
  /** A leader whose state machine packs each number as a string, and records the arguments of `apply`. */
  function packingLeader() {
    const applied: unknown[] = [];
    const machine: StateMachine<null> = {
      init: () => null,
      pack: (_, command) => (typeof command === 'number' ? `packed ${command}` : undefined),
      apply: (_, command, _index, original) => ({ result: applied.push([command, original]) }),
      query: () => null,
    };
    const leader = new MemberUnderTest(undefined, undefined, {}, false, machine).lead();
    leader.ask(1, propose('a', 7));
    return { leader, applied };
  }

  it('is logged in packed form, and applied with the original of the first proposal', () => {
    const { leader, applied } = packingLeader();
    leader.ask(2, propose('a', 8));
    leader.sync();
    leader.accept('n2', 2);
    expect(leader.state.log.entries.at(-1)?.command).toBe('packed 7');
    expect(applied).toEqual([['packed 7', 7]]);
    expect(leader.state.originals.size).toBe(0);
  });

  it('does not pass its original to the entry that replaces it', () => {
    const { leader, applied } = packingLeader();
    leader.append('n2', 2, [1, 1], [2], 2);
    expect(applied).toEqual([[0, undefined]]);
  });
});

it('refuses a proposal whose first copy may have been forgotten since `after`', () => {
  const member = new MemberUnderTest(['n1']).lead([]);
  member.ask(1, { type: 'propose', requestId: 'late', command: 1, after: -1 });
  member.ask(2, { type: 'propose', requestId: 'in time', command: 1, after: 0 });
  member.sync();
  member.sync();
  expect([member.answerTo(1), member.answerTo(2)]).toMatchObject([{ error: 'unavailable' }, { type: 'proposed' }]);
});
