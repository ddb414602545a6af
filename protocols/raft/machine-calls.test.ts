import { describe, expect, it } from 'vitest';
import { MemberUnderTest } from './member.fixture.js';
import { beginSession, proposalIn, takeNumber } from './sessions/client-session.js';
import { stateMachine } from './state-machine/state-machine.js';

/** The leader of a group of one. `propose` and `read` return the reply. */
function leaderOf(machine, options = {}) {
  const whole = { init: () => ({}), apply: () => ({ result: null }), query: () => null, ...machine };
  const member = new MemberUnderTest(['n1'], undefined, options, false, whole).lead([]);
  let questions = 0;
  const ask = (message) => {
    member.ask(++questions, message);
    member.sync();
    member.sync();
    return member.answerTo(questions);
  };
  return Object.assign(member, {
    request: ask,
    propose: (command, requestId = `r${questions}`) => ask({ type: 'propose', requestId, command }),
    read: (query = null) => ask({ type: 'read', query }),
  });
}

const fail = () => JSON.parse('{');

describe("a user's state machine does not stop its member", () => {
  it.each([
    [undefined, null],
    [
      { a: undefined, b: [undefined], c: -0 },
      { b: [null], c: 0 },
    ],
  ])('by returning %o', (returned, result) => {
    const member = leaderOf({ apply: () => ({ result: returned }), query: () => returned });
    expect(member.propose(1)).toMatchObject({ type: 'proposed', result });
    expect(member.read()).toEqual({ type: 'read-done', index: 2, result });
    expect(member.driven.warnings).toEqual([]);
  });

  it('by returning nothing from apply', () => {
    expect(leaderOf({ apply: () => undefined }).propose(1)).toMatchObject({ type: 'proposed', result: null });
  });

  it('with a result that cannot be sent, which the caller learns in every retry', () => {
    const member = leaderOf({ apply: () => ({ result: new Date(0) }) }, { compactAfterEntries: 2, keepEntries: 0 });
    const detail = expect.stringMatching(/the command was applied.*result: an instance of Date/);
    const failure = { type: 'propose-failed', error: 'unknown', reason: 'result-unsendable', detail };
    const session = beginSession(member.request({ type: 'register-session', requestId: 's' }).result);
    const proposals = [{ type: 'propose', requestId: 'id', command: 1 }, proposalIn(session, takeNumber(session), 2)];
    expect(proposals.map(member.request)).toMatchObject([failure, failure]);
    for (let n = 0; n < 4; n++) member.propose(n);
    const restarted = member.crashed();
    for (const [index, proposal] of proposals.entries()) restarted.ask(index + 1, proposal);
    restarted.sync();
    expect([restarted.answerTo(1), restarted.answerTo(2)]).toMatchObject([failure, failure]);
  });

  it('with a notice that cannot be sent, which subscribers learn as they do of a snapshot', () => {
    const member = leaderOf({ apply: (_state, n) => ({ result: n, notice: n || NaN }), summary: () => 'all' });
    member.driven.tell('n1/raft', { type: 'subscribe' }, { from: 'n1.local/client' });
    const before = member.driven.sent.length;
    for (const n of [1, 0]) member.ask(100 + n, { type: 'propose', requestId: `n${n}`, command: n });
    member.propose(2);
    const sent = member.driven.sent.slice(before).filter(({ to }) => to === 'n1.local/client');
    expect(sent.flatMap(({ message }) => message.notices ?? message.summary)).toEqual([1, 'all', 2]);
    expect(member.driven.warnings).toEqual([expect.stringContaining('notice: number is not finite')]);
  });

  it.each([
    [fail, 'query() threw: '],
    [() => ({ all: new Map() }), 'query(): result.all: an instance of Map is not plain data'],
  ])('with a query that fails', (query, detail) => {
    const member = leaderOf({ query });
    expect(member.read()).toEqual({ type: 'read-failed', error: 'invalid', detail: expect.stringContaining(detail) });
    expect(member.propose(1).type).toBe('proposed');
  });

  it('with a pack that throws', () => {
    const member = leaderOf({ pack: (_state, command) => (command === 'bad' ? fail() : undefined) });
    expect(member.propose('bad')).toMatchObject({ type: 'propose-failed', error: 'invalid' });
    expect(member.propose('good').type).toBe('proposed');
  });

  it('with a result that release 0.4.0 put into a snapshot', () => {
    const member = leaderOf({});
    member.state.replica.requests.set('old', { index: 1, result: undefined });
    expect(member.propose(1, 'old')).toMatchObject({ type: 'proposed', result: null });
    member.state.replica.requests.set('older', { index: 1, result: NaN });
    expect(member.propose(1, 'older')).toMatchObject({ type: 'propose-failed', reason: 'result-unsendable' });
  });
});

it('a member halts if it cannot give a subscriber the summary', () => {
  const { driven } = leaderOf({ summary: fail });
  driven.tell('n1/raft', { type: 'subscribe' }, { from: 'n1.local/client' });
  expect([driven.node.status, driven.errors]).toEqual(['halted', [expect.stringContaining('summary() threw')]]);
});

it('pack shares neither its argument nor its result with the log', () => {
  const kept = { packed: 0 };
  const pack = (_state, command) => ((command.n = -1), (kept.packed += 1), kept);
  const member = leaderOf({ pack, apply: (_state, _command, _index, original) => ({ result: original }) });
  expect([member.propose({ n: 1 }).result, member.propose({ n: 2 }).result]).toEqual([{ n: 1 }, { n: 2 }]);
  expect(member.state.log.entries.slice(1).map(({ command }) => command)).toEqual([{ packed: 1 }, { packed: 2 }]);
});

describe('a snapshot that cannot be stored', () => {
  const keeping = (kept) => ({ apply: (state) => ((state.kept = kept), { result: null }) });
  const inParts = (overrides) => ({
    toImage: () => ({ items: [] }),
    inParts: { begin: () => ({ image: { items: [] }, list: 'items', length: 1 }), end: () => undefined, ...overrides },
  });

  it.each([
    ['a Date in the state', keeping(new Date(0)), 262_144, 'state.kept: an instance of Date'],
    ['a Date in a large state', keeping(new Date(0)), 1, 'state.kept: an instance of Date'],
    ['a shared object', keeping(Array(2).fill({})), 262_144, 'state.kept[1]: this object is also'],
    ['a Map from toImage', { toImage: () => [new Map()] }, 262_144, 'toImage(): result[0]: an instance of Map'],
    ['a toImage that throws', { toImage: fail }, 262_144, 'JSON'],
    ['a begin that throws', inParts({ begin: fail }), 1, 'JSON'],
    ['a Date among the parts', inParts({ next: () => [new Date(0)] }), 1, 'inParts.next(): result[0]'],
  ])('halts the member: %s', (_name, machine, snapshotStepBytes, problem) => {
    const member = leaderOf(machine, { compactAfterEntries: 3, keepEntries: 0, snapshotStepBytes });
    for (let n = 0; n < 10; n++) {
      member.propose(n);
      member.advance(5);
    }
    expect([member.driven.node.status, member.driven.errors]).toEqual(['halted', [expect.stringContaining(problem)]]);
  });
});

it("a stateMachine's member halts at the first check of a state that cannot be stored", () => {
  const machine = stateMachine({ init: () => ({}), commands: { keep: (state) => void (state.kept = /x/) } });
  const member = new MemberUnderTest(['n1'], undefined, {}, false, machine).lead([]);
  for (let n = 0; n < 100; n++) {
    member.ask(n + 1, { type: 'propose', requestId: 'keep', command: { name: 'keep' } });
    member.sync();
    member.advance(20);
  }
  expect(member.driven.errors).toEqual([expect.stringContaining('state.kept: an instance of RegExp')]);
});

it.each([
  [{ init: () => ({ at: new URL('file:///') }) }, {}, 'state.at: an instance of URL'],
  [{ toimage: () => null }, {}, 'did you mean toImage'],
  [{}, { heartBeatMs: 5 }, 'did you mean "heartbeatMs"'],
])('raftMember refuses %o with %o', (machine, options, problem) => {
  expect(() => leaderOf(machine, options)).toThrow(problem);
});

it('raftMember accepts helpers and fields whose names resemble a method', () => {
  const helpers = { ack: () => null, pick: () => null, image: 'logo.png', parts: [] };
  expect(leaderOf({ ...helpers, apply: () => ({ result: 1 }) }).propose('a').result).toBe(1);
});

describe('a request id that comes again with another command', () => {
  const counting = { init: () => ({ n: 0 }), apply: (state) => ({ result: ++state.n }) };
  const invalid = { type: 'propose-failed', error: 'invalid', detail: expect.stringContaining('another input') };

  it('is rejected, also after a restart from a snapshot', () => {
    const member = leaderOf(counting, { compactAfterEntries: 2, keepEntries: 0 });
    expect(member.propose({ a: 1, b: 2 }, 'id').result).toBe(1);
    expect(member.propose({ a: 2, b: 2 }, 'id')).toMatchObject(invalid);
    const restarted = member.crashed();
    restarted.ask(1, { type: 'propose', requestId: 'id', command: 7 });
    restarted.ask(2, { type: 'propose', requestId: 'id', command: { b: 2, a: 1 } });
    restarted.sync();
    expect([restarted.answerTo(1), restarted.answerTo(2)]).toMatchObject([invalid, { result: 1 }]);
  });

  it('does not wait for the result of the first', () => {
    const member = leaderOf(counting);
    for (const [index, command] of ['a', 'b', 'a'].entries())
      member.ask(index + 1, { type: 'propose', requestId: 'id', command });
    member.sync();
    member.sync();
    const answers = [1, 2, 3].map((id) => member.answerTo(id));
    expect(answers).toMatchObject([{ result: 1 }, { error: 'unavailable' }, { result: 1 }]);
  });
});
