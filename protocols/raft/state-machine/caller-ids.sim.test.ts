import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { Digest } from '../log/digest.js';
import { lastIndex } from '../log/log.js';
import { MemberUnderTest } from '../member.fixture.js';
import { addCallerId, callerIdsOf, findCallerId } from './caller-ids.js';
import { ANNOUNCEMENT } from './cluster-version.js';
import { stateMachine } from './state-machine.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;

/** A group of one, in which Raft forgets every request immediately, as it would after 10,000 others. */
class Group {
  #questionId = 0;
  #wallMs = 0;

  constructor(options = {}) {
    const machine = stateMachine({
      init: () => ({ count: 0 }),
      commands: {
        add(state, { padding, throws }) {
          if (throws) throw new Error('x'.repeat(padding));
          return [++state.count, 'x'.repeat(padding)];
        },
      },
      ...options,
    });
    const parameters = { compactAfterEntries: 7, keepEntries: 0, snapshotStepBytes: 512 };
    this.#lead(new MemberUnderTest(['n1'], undefined, parameters, false, machine));
  }

  #lead(member) {
    this.member = member;
    this.shiftWallClock(0);
    member.lead([]);
    for (let steps = 0; steps < 30; steps++) this.step();
  }

  step() {
    this.member.advance(5);
    for (const prepared of this.member.driven.storage.prepared.values()) prepared.state = 'ready';
    this.member.sync();
  }

  restart(isClean) {
    if (isClean) this.member.driven.node.stop();
    this.member.sync();
    this.shiftWallClock(this.member.driven.nowUs / 1000);
    this.#lead(this.member.crashed());
  }

  wait(ms) {
    this.member.advance(ms);
    this.member.sync();
    this.step();
  }

  shiftWallClock(ms) {
    this.member.driven.wallAheadUs = (this.#wallMs += ms) * 1000;
  }

  add(id, value = { padding: 0 }) {
    this.member.state.replica.requests.clear();
    const command = { name: 'add', value, hasCallerId: true };
    this.member.ask(++this.#questionId, { type: 'propose', requestId: `add:${id}`, command });
    this.step();
    // The reply may wait for a snapshot's write.
    this.member.sync();
    return this.member.answerTo(this.#questionId);
  }

  get count() {
    return this.member.state.replica.machine.data.count;
  }
}

const actions = fc.array(
  fc.oneof(
    { weight: 8, arbitrary: fc.record({ id: fc.nat(30) }) },
    fc.record({ waitHours: fc.constantFrom(1, 5, 11) }),
    fc.record({ isClean: fc.boolean() }),
    fc.record({ shiftDays: fc.constantFrom(-400, -2, 2, 400) }),
  ),
  { minLength: 30, maxLength: 120 },
);

it.each([{}, { maxRequestIdBytes: 500 }])(
  'a repeat within a day never runs, across crashes, snapshots and jumps of the wall clock (%o)',
  (options) => {
    const property = fc.property(actions, (all) => {
      const group = new Group(options);
      const firsts = new Map();
      let nowMs = 0;
      for (const { id, waitHours, isClean, shiftDays } of all) {
        if (shiftDays !== undefined) group.shiftWallClock(shiftDays * DAY_MS);
        if (isClean !== undefined) group.restart(isClean);
        if (waitHours !== undefined) {
          group.wait(waitHours * HOUR_MS);
          nowMs += waitHours * HOUR_MS;
        }
        if (id === undefined) continue;
        const input = { padding: id % 3 === 0 ? 300 : 0, throws: id % 5 === 0 };
        const [first, before] = [firsts.get(id), group.count];
        const isRepeat = first !== undefined && nowMs - first.atMs < DAY_MS;
        const answer = group.add(`${id}/${isRepeat ? first.atMs : nowMs}`, input);
        if (isRepeat) {
          const dropped = { isDropped: true, ...(input.throws && { isUndone: true }) };
          expect(answer).toEqual({ ...first.answer, ...(input.padding > 0 && { result: dropped }) });
        } else if (answer.type === 'proposed') firsts.set(id, { answer, atMs: nowMs });
        else expect([answer.reason, options]).toEqual(['request-ids-full', { maxRequestIdBytes: 500 }]);
        expect(group.count - before).toBe(isRepeat || input.throws || answer.type !== 'proposed' ? 0 : 1);
      }
    });
    return fc.assert(property, { numRuns: 40 });
  },
);

it('a full group accepts as many new ids again once the old ones have expired', () => {
  const group = new Group({ maxRequestIdBytes: 20_000, keepRequestIdsMs: HOUR_MS });
  const fill = (prefix) => {
    let count = 0;
    while (count < 2000 && group.add(`${prefix}${count}`).type === 'proposed') count++;
    return count;
  };
  const count = fill('a');
  expect([count > 300, count < 2000, fill('b')]).toEqual([true, true, 0]);
  group.restart(false);
  expect(fill('b')).toBe(0);
  group.wait(HOUR_MS + 60_000);
  expect(fill('b')).toBeGreaterThan(0.9 * count);
  expect(group.member.state.replica.machine.callerIds.bytes).toBeLessThan(20_100);
});

it('an id is free again after its period', () => {
  const group = new Group({ maxRequestIdBytes: 1 });
  group.add('a');
  group.wait(DAY_MS + 60_000);
  group.add('b');
  group.wait(DAY_MS + 60_000);
  expect([group.add('a').result, group.add('a').result]).toEqual([{ value: [3, ''] }, { value: [3, ''] }]);
});

it('an id is kept when the wall clock jumps ahead, and its bucket gets another id', () => {
  const bucketOf = (id) => {
    const digest = new Digest();
    digest.text(`add:${id}`);
    return (digest.value() >>> 0) % 16_384;
  };
  const neighbour = Array.from({ length: 200_000 }).findIndex((_, id) => bucketOf(id) === bucketOf('a'));
  const group = new Group();
  const first = group.add('a');
  group.shiftWallClock(2 * DAY_MS);
  group.add(neighbour);
  expect(group.member.state.replica.machine.callerIds.buckets.size).toBe(1);
  expect(group.add('a')).toEqual(first);
});

it('an id expires although the wall clock was ahead when it was added', () => {
  const group = new Group({ maxRequestIdBytes: 1 });
  group.shiftWallClock(400 * DAY_MS);
  group.add('a');
  group.shiftWallClock(-400 * DAY_MS);
  group.wait(DAY_MS + 60_000);
  expect(group.add('b').type).toBe('proposed');
});

it('ids expire in an idle group that restarts more often than their period, and its log then stops growing', () => {
  const group = new Group();
  group.add('a');
  for (let restarts = 0; restarts < 5; restarts++) {
    group.wait(5 * HOUR_MS);
    group.restart(restarts % 2 === 0);
  }
  const { applied, replica } = group.member.state;
  expect(replica.machine.callerIds.bytes).toBe(0);
  group.wait(HOUR_MS);
  expect(group.member.state.applied).toBe(applied);
});

it('a member that keeps ids for longer than an earlier leader returns the latest result of an id', () => {
  const ids = callerIdsOf([]);
  for (const index of [1, 2]) {
    ids.clockMs += HOUR_MS;
    addCallerId(ids, 'a', { index, result: {} }, DAY_MS);
  }
  expect(findCallerId(ids, 'a').index).toBe(2);
});

it.each([
  ['a string of 254 characters', 'x'.repeat(254), true],
  ['a string of 255 characters', 'x'.repeat(255), false],
  ['250 small numbers', Array.from({ length: 250 }, () => 1), true],
  ['a string of 100,000 characters', 'x'.repeat(100_000), false],
])('the limit of a kept result is its own encoded size: %s', (_name, value, isKept) => {
  const ids = callerIdsOf([]);
  addCallerId(ids, 'a', { index: 1, result: { value } }, DAY_MS);
  expect(findCallerId(ids, 'a').result).toEqual(isKept ? { value } : { isDropped: true });
});

it('a leader that returns continues the clock of the leader in between, which may have lost time', () => {
  const machine = stateMachine({ init: () => ({}), commands: { add() {} }, maxRequestIdBytes: 1 });
  const member = new MemberUnderTest(['n1', 'n2'], undefined, { checkQuorum: false }, false, machine);
  const { log, replica } = member.state;
  const settle = () => {
    for (let steps = 0; steps < 20; steps++) {
      member.from('n2', { type: 'confirm-definition', signature: ANNOUNCEMENT });
      member.advance(20);
      member.sync();
      member.accept('n2', lastIndex(log));
    }
  };
  const command = { name: 'add', hasCallerId: true };
  member.lead();
  settle();
  member.ask(1, { type: 'propose', requestId: 'add:a', command });
  settle();

  const { term } = member.state;
  const entry = {
    term: term + 1,
    requestId: 'add:b',
    command: { ...command, atMs: replica.machine.callerIds.clockMs },
  };
  const [prevIndex, commit] = [lastIndex(log), lastIndex(log) + 1];
  member.driven.nowUs += 23 * HOUR_MS * 1000;
  member.from('n2', {
    type: 'append-entries',
    term: term + 1,
    prevIndex,
    prevTerm: term,
    entries: [entry],
    commit,
    round: 0,
  });
  member.lead();
  settle();
  member.advance(2 * HOUR_MS);
  settle();
  expect(replica.machine.callerIds.clockMs).toBeGreaterThan(2 * HOUR_MS);
  expect(findCallerId(replica.machine.callerIds, 'add:b')).toBeDefined();
});
