import { describe, expect, it } from 'vitest';
import { MemberUnderTest } from '../member.fixture.js';
import { stateMachine } from './state-machine.js';

const ENTRIES = 30_000;
const machine = stateMachine({
  init: () => new Map(),
  commands: {
    load(state) {
      for (let n = 0; n < ENTRIES; n++) state.set(n, { visits: 0 });
    },
    visit: (state) => ++state.get(ENTRIES - 1).visits,
  },
});

function completeWrites(member) {
  for (const prepared of member.driven.storage.prepared.values()) prepared.state = 'ready';
  member.sync();
}

function leaderWithLargeState() {
  const member = new MemberUnderTest(
    ['n1'],
    undefined,
    { compactAfterEntries: 4, snapshotStepBytes: 50_000 },
    false,
    machine,
  ).lead([]);
  let count = 0;
  const step = (name) => {
    if (name !== undefined) member.ask(++count, { type: 'propose', requestId: `r${count}`, command: { name } });
    completeWrites(member);
    member.advance(2);
  };
  while (member.state.replica.machine.agreed === null && count++ < 1000) step();
  step('load');
  return { member, step, replica: member.state.replica.machine };
}

it('a large state is saved and installed in many turns, while commands run and the follower responds', () => {
  const { member, step, replica } = leaderWithLargeState();
  let [visits, visitsWhileSaving] = [0, 0];
  for (; member.state.snapshot === undefined && visits < 1000; visits++) {
    if (replica.saving !== undefined) visitsWhileSaving++;
    step('visit');
  }
  expect(visitsWhileSaving).toBeGreaterThan(3);

  const { head, image } = member.state.snapshot;
  const follower = new MemberUnderTest(undefined, undefined, {}, false, machine);
  const send = (offset, round) => {
    follower.from('n2', { type: 'install-snapshot', term: head.term, head, offset, data: image.slice(offset), round });
    completeWrites(follower);
    follower.advance(1);
  };
  send(0, 0);
  for (let round = 1; follower.state.applied === 0 && round < 1000; round++) send(head.size, round);
  expect(follower.taken('n2', 'snapshot-received').length).toBeGreaterThan(5);
  // The snapshot started before the first visit.
  for (const { state } of [follower, follower.crashed()])
    expect([state.replica.machine.data.size, state.replica.machine.data.get(ENTRIES - 1)]).toEqual([
      ENTRIES,
      { visits: 0 },
    ]);
});

it('a large state is hashed in many turns', () => {
  const { step, replica } = leaderWithLargeState();
  let steps = 0;
  for (let n = 0; n < 2000 && !(replica.hashing.latest?.bytes > ENTRIES); n++) {
    if (replica.hashing.running !== undefined) steps++;
    step();
  }
  expect([replica.hashing.latest.bytes > ENTRIES, steps > 20]).toEqual([true, true]);
});

describe('a follower that has just paused for 1.5 s', () => {
  /** Returns how long it then waits for a silent leader before it campaigns. */
  function patienceMs(stateBytes, calmMs) {
    const follower = new MemberUnderTest(undefined, undefined, {}, false, machine);
    const { min, max } = follower.state.parameters.electionTimeoutMs;
    follower.state.replica.machine.hashing.latest = { hash: 0, bytes: stateBytes, calls: [] };
    let round = 0;
    const heartbeat = { type: 'append-entries', term: 1, prevIndex: 0, prevTerm: 0, entries: [], commit: 0 };
    const hearLeader = () => (follower.from('n2', { ...heartbeat, round: ++round }), follower.sync());
    hearLeader();
    follower.advance(min / 2);
    follower.driven.nowUs += 1_500_000;
    for (let ms = 0; ms <= calmMs; ms += min / 2) {
      hearLeader();
      follower.advance(min / 2);
    }
    hearLeader();
    let waitedMs = 0;
    for (; follower.state.role === 'follower' && waitedMs < 10 * max; waitedMs += 10) follower.advance(10);
    return waitedMs <= max + 10 ? 'as usual' : waitedMs <= 3 * max + 10 ? 'longer' : 'too long';
  }

  it('gives its leader more time for a while, if the state is large', () => {
    expect([patienceMs(1e7, 0), patienceMs(1e7, 61_000), patienceMs(1000, 0)]).toEqual([
      'longer',
      'as usual',
      'as usual',
    ]);
  });
});
