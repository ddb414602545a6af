import { describe, expect, it } from 'vitest';
import { MemberUnderTest } from './member.fixture.js';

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

  it('with a result or notice that cannot be sent', () => {
    const member = leaderOf({ apply: () => ({ result: new Date(0), notice: [NaN] }) });
    expect(member.propose(1)).toMatchObject({ type: 'proposed', result: null });
    expect(member.driven.warnings).toEqual([
      expect.stringContaining('result: an instance of Date'),
      expect.stringContaining('notice[0]: number is not finite'),
    ]);
  });

  it.each([
    [fail, 'query() threw: '],
    [() => ({ all: new Map() }), 'query(): result.all: an instance of Map is not plain data'],
  ])('with a query that fails', (query, detail) => {
    const member = leaderOf({ query });
    expect(member.read()).toEqual({ type: 'read-failed', error: 'invalid', detail: expect.stringContaining(detail) });
    expect(member.propose(1).type).toBe('proposed');
  });

  it('with a pack or summary that throws', () => {
    const member = leaderOf({ pack: (_state, command) => (command === 'bad' ? fail() : undefined), summary: fail });
    expect(member.propose('bad')).toMatchObject({ type: 'propose-failed', error: 'invalid' });
    expect(member.propose('good').type).toBe('proposed');
    member.driven.tell('n1/raft', { type: 'subscribe' }, { from: 'n1.local/client' });
    expect(member.driven.sent.at(-1).message).toEqual({ type: 'raft-restored', index: 2, summary: null });
  });

  it('with a result that release 0.4.0 put into a snapshot', () => {
    const member = leaderOf({});
    member.state.replica.requests.set('old', { index: 1, result: undefined });
    expect(member.propose(1, 'old')).toMatchObject({ type: 'proposed', result: null });
  });
});

it('pack shares neither its argument nor its result with the log', () => {
  const kept = { packed: 0 };
  const pack = (_state, command) => ((command.n = -1), (kept.packed += 1), kept);
  const member = leaderOf({ pack, apply: (_state, _command, _index, original) => ({ result: original }) });
  expect([member.propose({ n: 1 }).result, member.propose({ n: 2 }).result]).toEqual([{ n: 1 }, { n: 2 }]);
  expect(member.state.log.entries.slice(1).map(({ command }) => command)).toEqual([{ packed: 1 }, { packed: 2 }]);
});

describe('a snapshot that cannot be stored', () => {
  const inParts = (overrides) => ({
    toImage: () => ({ items: [] }),
    inParts: { begin: () => ({ image: { items: [] }, list: 'items', length: 1 }), end: () => undefined, ...overrides },
  });

  it.each([
    ['a Date in the state', { init: () => ({ at: new Date(0) }) }, 262_144, 'state.at: an instance of Date'],
    ['a Date in a large state', { init: () => ({ at: new Date(0) }) }, 1, 'state.at: an instance of Date'],
    ['a Map from toImage', { toImage: () => [new Map()] }, 262_144, 'toImage(): result[0]: an instance of Map'],
    ['a toImage that throws', { toImage: fail }, 262_144, 'JSON'],
    ['a begin that throws', inParts({ begin: fail }), 1, 'JSON'],
    ['a Date among the parts', inParts({ next: () => [new Date(0)] }), 1, 'inParts.next(): result[0]'],
  ])('keeps the log and warns: %s', (_name, machine, snapshotStepBytes, warning) => {
    const member = leaderOf(machine, { compactAfterEntries: 3, keepEntries: 0, snapshotStepBytes });
    for (let n = 0; n < 40; n++) {
      expect(member.propose(n).type).toBe('proposed');
      member.advance(5);
    }
    expect(member.state).toMatchObject({ snapshot: undefined, log: { firstIndex: 1 } });
    expect(member.observed('raft-snapshot-failed').length).toBeGreaterThan(1);
    expect(member.driven.warnings).toEqual([expect.stringContaining(warning)]);
  });
});

it('a snapshot warns about an object that two Maps share', () => {
  const user = {};
  const init = () => ({ byId: new Map([[1, user]]), byName: new Map([['ann', user]]) });
  const member = leaderOf({ init }, { compactAfterEntries: 2 });
  member.propose(1);
  expect(member.state.snapshot).toBeDefined();
  expect(member.driven.warnings).toEqual([expect.stringMatching(/can diverge.*state.byName.ann/)]);
});
