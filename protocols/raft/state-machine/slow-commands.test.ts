import { expect, it } from 'vitest';
import { MemberUnderTest } from '../member.fixture.js';
import { stateMachine } from './state-machine.js';

/** A group of one whose log has `count` commands that are not committed yet. Each takes `commandMs`. */
function groupWithCommands(count, commandMs) {
  const group = {};
  const machine = stateMachine({
    init: () => ({ count: 0 }),
    commands: { work: (state) => ((group.member.driven.nowUs += commandMs * 1000), ++state.count) },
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

it('a member warns of a command that blocks it for a second', () => {
  const { member } = groupWithCommands(1, 1200);
  member.sync();
  expect(member.driven.warnings).toEqual([expect.stringContaining('the command work blocked this member for 1200 ms')]);
});
