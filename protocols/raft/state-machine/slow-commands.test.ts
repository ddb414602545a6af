import { describe, expect, it } from 'vitest';
import { MemberUnderTest } from '../member.fixture.js';
import { ANNOUNCEMENT } from './cluster-version.js';
import { stateMachine } from './state-machine.js';

/** A group of one whose log has `count` commands that are not committed yet. Each takes `commandMs`. */
function groupWithCommands(count, commandMs) {
  const group = { commandMs };
  const machine = stateMachine({
    init: () => ({ count: 0 }),
    commands: { work: (state) => ((group.member.driven.nowUs += group.commandMs * 1000), ++state.count) },
    queries: { count: (state) => state.count },
  });
  const member = (group.member = new MemberUnderTest(['n1'], undefined, {}, false, machine).lead([]));
  runUntil(member, () => member.state.replica.machine.agreed !== null);
  for (let n = 1; n <= count; n++) member.ask(n, { type: 'propose', requestId: `r${n}`, command: { name: 'work' } });
  return group;
}

function runUntil(member, isDone) {
  for (let steps = 0; !isDone() && steps < 1000; steps++) {
    member.advance(2);
    member.sync();
  }
}

const countOf = ({ state }) => state.replica.machine.data?.count;

it('a member applies many slow commands in short turns, and a read waits for all that are committed', () => {
  const { member } = groupWithCommands(20, 30);
  member.sync();
  expect(countOf(member)).toBe(2);
  member.ask(100, { type: 'read', query: { name: 'count' } });
  runUntil(member, () => member.answerTo(100) !== undefined);
  expect([member.answerTo(20).result, member.answerTo(100).result]).toEqual([{ value: 20 }, { value: 20 }]);
  expect(member.driven.warnings).toEqual([]);
});

it('a member replays its log in short turns, and then accepts commands', () => {
  const group = groupWithCommands(20, 30);
  runUntil(group.member, () => countOf(group.member) === 20);
  const member = (group.member = group.member.crashed());
  member.lead([]);
  expect(countOf(member)).toBe(2);
  runUntil(member, () => member.state.applied === member.state.commit);
  member.ask(100, { type: 'propose', requestId: 'last', command: { name: 'work' } });
  member.sync();
  expect(member.answerTo(100).result).toEqual({ value: 21 });
});

it('the snapshot of a stopping member has all committed commands', () => {
  const { member } = groupWithCommands(20, 30);
  member.sync();
  const { state } = member;
  member.driven.node.stop();
  expect(state.snapshot.head.index).toBe(state.commit);
});

it('a member warns of a command that blocks it for a second twice, because once may be a pause of the process', () => {
  const { member } = groupWithCommands(2, 1200);
  member.sync();
  expect([countOf(member), member.driven.warnings]).toEqual([1, []]);
  runUntil(member, () => countOf(member) === 2);
  expect(member.driven.warnings).toEqual([
    expect.stringMatching(/the command work took 1200 ms.*unless the process was paused/),
  ]);
});

it('a shorter command does not end the grace period of a longer one', () => {
  const group = groupWithCommands(1, 5000);
  const { member } = group;
  member.sync();
  const { graceUntilMs } = member.state;
  group.commandMs = 200;
  member.ask(100, { type: 'propose', requestId: 'short', command: { name: 'work' } });
  member.sync();
  expect([countOf(member), member.state.graceUntilMs]).toEqual([2, graceUntilMs]);
});

describe('a scan that outlasts the election timeout', () => {
  /** Returns a leader whose log ends with a scan, which is not committed yet, and a follower. */
  function group() {
    const members = {};
    const machineOf = (role) =>
      stateMachine({
        init: () => ({ count: 0, items: [] }),
        commands: {
          load: (state) => void (state.items = Array.from({ length: 60_000 }, () => 1)),
          scan(state) {
            state.count++;
            try {
              for (const item of state.items) state.sum = item;
              members[role].driven.nowUs += 900_000;
            } catch {
              state.count = NaN;
            }
          },
        },
      });
    const leader = (members.leader = new MemberUnderTest(['n1', 'n2'], undefined, {}, false, machineOf('leader')));
    members.follower = new MemberUnderTest(['n1', 'n2'], undefined, {}, false, machineOf('follower'));
    leader.from('n2', { type: 'confirm-definition', signature: ANNOUNCEMENT });
    leader.lead();
    const accept = () => (leader.sync(), leader.accept('n2', leader.terms.length, leader.state.reads.round));
    runUntil(leader, () => (accept(), leader.state.replica.machine.agreed !== null));
    leader.ask(1, { type: 'propose', requestId: 'load', command: { name: 'load' } });
    accept();
    leader.ask(2, { type: 'propose', requestId: 'scan', command: { name: 'scan' } });
    return { ...members, accept };
  }

  it('starts on the followers before it blocks the leader, takes effect once, and does not depose the leader', () => {
    const { leader, accept } = group();
    accept();
    expect([leader.last('n2', 'append-entries').commit, countOf(leader)]).toEqual([leader.terms.length, 0]);
    leader.advance(1);
    leader.advance(100);
    expect([countOf(leader), leader.state.role]).toEqual([1, 'leader']);
    leader.advance(1000);
    expect(leader.state.role).not.toBe('leader');
  });

  it('delays the election of a follower by as long as it took', () => {
    const { leader, follower } = group();
    const { term, log } = leader.state;
    const { entries } = log;
    follower.from('n2', {
      type: 'append-entries',
      term,
      prevIndex: 0,
      prevTerm: 0,
      entries,
      commit: entries.length,
      round: 0,
    });
    follower.advance(800);
    expect([countOf(follower), follower.state.role]).toEqual([1, 'follower']);
    follower.advance(400);
    expect(follower.state.role).toBe('candidate');
  });
});
