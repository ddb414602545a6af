import { describe, expect, it } from 'vitest';
import { HandDrivenNode } from '../../../runtime/actor/hand-driven-node.fixture.js';
import type { Durable } from '../../../runtime/actor/actor.js';
import type { Plain } from '../../../runtime/schema/data.js';
import type { RaftMessage, RaftMessageOf } from '../messages.js';
import { raftMember } from '../raft.js';
import type { RaftState } from '../state.js';

const machine = { init: () => ({ n: 0 }), apply: () => ({ result: null }), query: () => null };

/** Member `n1` with an empty disk. The test plays the other members. */
class BlankMember {
  readonly driven: HandDrivenNode;

  constructor(members: readonly string[], cells?: Readonly<Record<string, Plain>>, witnesses: readonly string[] = []) {
    const found: Durable = {
      cells: new Map(Object.entries(cells ?? {})),
      log: { firstIndex: 1, entries: [] },
      snapshot: undefined,
    };
    const spec = raftMember(machine, {
      members,
      witnesses,
      electionTimeoutMs: { min: 100, max: 200 },
      heartbeatMs: 20,
    });
    this.driven = new HandDrivenNode(
      [spec],
      cells === undefined ? {} : { found: new Map([['raft', found]]), incarnations: 1 },
    );
    this.driven.storage.sync();
  }

  get state(): RaftState {
    return this.driven.node.stateOf('raft') as RaftState;
  }
  from(member: string, message: RaftMessage): void {
    this.driven.tell('n1/raft', message, { from: `${member}/raft` });
    this.driven.storage.sync();
  }
  sentTo<T extends RaftMessage['type']>(member: string, type: T): RaftMessageOf<T>[] {
    const { sent } = this.driven;
    return sent
      .filter(({ to, message }) => to === `${member}/raft` && message.type === type)
      .map(({ message }) => message as RaftMessageOf<T>);
  }
}

const FIVE = ['n1', 'n2', 'n3', 'n4', 'n5'];
const recognise = (member: BlankMember, ...others: string[]): void => {
  const { disk } = member.state.identity;
  for (const other of others) member.from(other, { type: 'introduced', disk });
};
const ask = { type: 'request-vote', term: 1, lastIndex: 9, lastTerm: 1, transfer: false } as const;
const append = {
  type: 'append-entries',
  term: 1,
  prevIndex: 0,
  prevTerm: 0,
  entries: [{ term: 1, requestId: '', command: null }],
  commit: 0,
  round: 7,
} as const;

describe('a member with an empty disk', () => {
  it('announces its disk id to each peer until it responds', () => {
    const member = new BlankMember(FIVE);
    recognise(member, 'n2');
    member.driven.advance(21_000);
    expect(FIVE.slice(1).map((other) => member.sentTo(other, 'introduce').length)).toEqual([1, 2, 2, 2]);
  });

  it('neither votes nor campaigns until the other founders recognise its disk', () => {
    const member = new BlankMember(FIVE);
    recognise(member, 'n2', 'n3');
    member.from('n2', ask);
    for (let n = 0; n < 30; n++) member.driven.advance(20_000);
    expect(member.sentTo('n2', 'vote')).toEqual([]);
    expect(member.state).toMatchObject({ role: 'follower', term: 0, votedFor: '' });
    recognise(member, 'n4', 'n5');
    member.from('n2', ask);
    expect(member.sentTo('n2', 'vote')).toEqual([{ type: 'vote', term: 1, granted: true }]);
  });

  it('that was added later needs a majority of the incoming and outgoing voters', () => {
    const member = new BlankMember(['n2', 'n3']);
    const configuration = {
      voters: ['n1', 'n3', 'n4'],
      outgoing: ['n2', 'n3', 'n5'],
      learners: ['n6'],
      learnersNext: [],
      autoLeave: false,
    };
    const entries = [{ term: 1, requestId: 'a', command: null, configuration }];
    member.from('n2', { ...append, entries });
    member.driven.sent.length = 0;
    member.driven.advance(20_000);
    const asked = member.driven.sent.filter(({ message }) => message.type === 'introduce').map(({ to }) => to);
    expect(asked.sort()).toEqual(['n2/raft', 'n3/raft', 'n4/raft', 'n5/raft']);
    recognise(member, 'n6', 'n7', 'n2', 'n4');
    expect(member.state.identity.isKnown).toBe(false);
    recognise(member, 'n5');
    expect(member.state.identity.isKnown).toBe(true);
  });

  it('that was added later is recognised by the only voter left, even if it replied before the others were removed', () => {
    const member = new BlankMember(['n2', 'n3', 'n4']);
    recognise(member, 'n2');
    const configuration = { voters: ['n2'], outgoing: [], learners: ['n1'], learnersNext: [], autoLeave: false };
    member.from('n2', { ...append, entries: [{ term: 1, requestId: 'a', command: null, configuration }] });
    member.driven.advance(20_000);
    expect(member.state.identity.isKnown).toBe(true);
  });

  it('accepts entries meanwhile, and marks its responses as unknown', () => {
    const member = new BlankMember(FIVE);
    member.from('n2', append);
    expect(member.sentTo('n2', 'append-accepted')).toEqual([
      { type: 'append-accepted', term: 1, index: 1, round: 7, unknown: true },
    ]);
    recognise(member, 'n2', 'n3', 'n4', 'n5');
    member.from('n2', append);
    expect(member.sentTo('n2', 'append-accepted').at(-1)).toEqual({
      type: 'append-accepted',
      term: 1,
      index: 1,
      round: 7,
    });
  });

  it('forwards no client requests, since a response meant for the lost disk could match', () => {
    const member = new BlankMember(FIVE);
    member.from('n2', append);
    member.from('n4', { type: 'propose', requestId: 'r', command: 'c' });
    member.from('n4', { type: 'read', query: null });
    expect(member.sentTo('n2', 'propose')).toEqual([]);
    expect(member.sentTo('n2', 'read-index')).toEqual([]);
    expect(member.sentTo('n4', 'propose-failed')).toMatchObject([{ requestId: 'r', reason: 'disk-unknown' }]);
    expect(member.sentTo('n4', 'read-failed')).toMatchObject([{ reason: 'disk-unknown' }]);
    recognise(member, 'n2', 'n3', 'n4', 'n5');
    member.from('n4', { type: 'propose', requestId: 'r', command: 'c' });
    member.from('n4', { type: 'read', query: null });
    expect(member.sentTo('n2', 'propose')).toHaveLength(1);
    expect(member.sentTo('n2', 'read-index')).toHaveLength(1);
  });

  it('is excluded permanently if a peer has recorded another disk for it', () => {
    const member = new BlankMember(FIVE);
    recognise(member, 'n2', 'n3');
    member.from('n4', { type: 'introduced', disk: 'the one it had' });
    recognise(member, 'n5');
    member.from('n2', ask);
    expect(member.sentTo('n2', 'vote')).toEqual([]);
    const observed = member.driven.observed.map(({ observation }) => observation);
    expect(observed).toContainEqual({
      type: 'raft-disk-disowned',
      disk: member.state.identity.disk,
      knownDisk: 'the one it had',
      by: 'n4',
    });
  });

  it('accepts replies only from Raft actors, and none once it is recognised', () => {
    const member = new BlankMember(FIVE);
    const other: RaftMessage = { type: 'introduced', disk: 'another' };
    member.driven.tell('n1/raft', other, { from: 'n2/client' });
    recognise(member, 'n2', 'n3', 'n4', 'n5');
    member.from('n5', other);
    expect(member.state.identity).toMatchObject({ isKnown: true, isDisowned: false });
    expect(member.driven.types()).not.toContain('raft-disk-disowned');
  });

  it('stops announcing itself once disowned', () => {
    const member = new BlankMember(FIVE);
    member.from('n4', { type: 'introduced', disk: 'another' });
    member.driven.sent.length = 0;
    for (let n = 0; n < 5; n++) member.driven.advance(20_000);
    expect(member.sentTo('n2', 'introduce')).toEqual([]);
  });

  it('stays recognised after a crash', () => {
    const member = new BlankMember(FIVE, { disk: { disk: 'd', isKnown: true } });
    expect(member.sentTo('n2', 'introduce')).toEqual([]);
    member.from('n2', ask);
    expect(member.sentTo('n2', 'vote')).toHaveLength(1);
  });

  it('observes its recorded peer disks at every start', () => {
    const member = new BlankMember(FIVE, { acquaintances: { n2: 'd2' } });
    const observed = member.driven.observed.map(({ observation }) => observation);
    expect(observed).toContainEqual({ type: 'raft-disk-noted', member: 'n2', disk: 'd2' });
  });

  it('announces itself again after a crash if not yet recognised', () => {
    const member = new BlankMember(FIVE, { disk: { disk: 'd', isKnown: false } });
    expect(member.sentTo('n2', 'introduce')).toEqual([{ type: 'introduce', disk: 'd' }]);
  });

  it('is trusted only if it has Raft state that predates disk ids', () => {
    const isKnown = (cells: Readonly<Record<string, Plain>>): boolean =>
      new BlankMember(FIVE, cells).state.identity.isKnown;
    expect(isKnown({ 'hard-state': { term: 3, votedFor: 'n2' } })).toBe(true);
    expect(isKnown({ acquaintances: { n2: 'd2' } })).toBe(false);
  });

  it('is recognised immediately in a single-member group', () => {
    expect(new BlankMember(['n1']).state.identity.isKnown).toBe(true);
  });
});

describe('a member that receives a disk id', () => {
  it('records ids of up to 64 characters for up to 1000 members', () => {
    const earlier = Object.fromEntries(Array.from({ length: 999 }, (_, n) => [`m${n}`, 'x']));
    const member = new BlankMember(FIVE, { acquaintances: earlier });
    member.from('n2', { type: 'introduce', disk: 'x'.repeat(65) });
    for (const node of ['n3', 'n4']) member.from(node, { type: 'introduce', disk: 'x'.repeat(64) });
    const { acquaintances } = member.state.identity;
    expect([acquaintances.size, acquaintances.has('n3'), acquaintances.has('n2')]).toEqual([1000, true, false]);
    expect(member.sentTo('n4', 'introduced')).toEqual([]);
  });

  it('confirms a node outside its configuration only while it campaigns, and never as a founder', () => {
    const cells = { 'hard-state': { term: 1, votedFor: '' }, disk: { disk: 'own', isKnown: true } };
    const member = new BlankMember(FIVE, cells);
    member.from('n2', { type: 'append-entries', term: 1, prevIndex: 0, prevTerm: 0, entries: [], commit: 0, round: 0 });
    member.from('n6', { type: 'introduce', disk: 'new' });
    expect(member.sentTo('n6', 'introduced')).toEqual([]);
    member.from('n2', { type: 'timeout-now', term: 1 });
    member.from('n6', { type: 'introduce', disk: 'new' });
    expect([member.sentTo('n6', 'introduced'), member.sentTo('n6', 'get-founders').length]).toEqual([[], 1]);
    member.from('n6', { type: 'founders', members: [...FIVE, 'n6'], disk: 'new' });
    expect(member.sentTo('n6', 'introduced')).toEqual([]);
    member.from('n6', { type: 'founders', members: FIVE, disk: 'new' });
    expect(member.sentTo('n6', 'introduced')).toEqual([{ type: 'introduced', disk: 'new' }]);
  });

  it('records the first id for each node and replies once that is durable', () => {
    const member = new BlankMember(FIVE);
    const first: RaftMessage = { type: 'introduce', disk: 'first' };
    member.driven.tell('n1/raft', first, { from: 'n2/raft' });
    expect(member.sentTo('n2', 'introduced')).toEqual([]);
    member.driven.storage.sync();
    member.from('n2', { type: 'introduce', disk: 'second' });
    expect(member.sentTo('n2', 'introduced')).toEqual([
      { type: 'introduced', disk: 'first' },
      { type: 'introduced', disk: 'first' },
    ]);
    member.from('n3', { type: 'introduce', disk: 'x'.repeat(1000) });
    expect(member.state.identity.acquaintances.has('n3')).toBe(false);
    const again = new BlankMember(FIVE, { acquaintances: { n2: 'first' } });
    again.from('n2', { type: 'introduce', disk: 'second' });
    expect(again.sentTo('n2', 'introduced')).toEqual([{ type: 'introduced', disk: 'first' }]);
  });

  it('rejects founders that were bootstrapped from a different state', () => {
    const member = new BlankMember(FIVE, { disk: { disk: 'backup/1', isKnown: false } });
    member.from('n2', { type: 'introduce', disk: '17-4' });
    member.from('n3', { type: 'introduce', disk: 'other/2' });
    member.from('n4', { type: 'introduce', disk: 'backup/3' });
    const configuration = { ...member.state.configuration, learners: ['n6'] };
    const entries = [{ term: 1, requestId: '', command: null, configuration }];
    member.from('n4', { type: 'append-entries', term: 1, prevIndex: 0, prevTerm: 0, entries, commit: 0, round: 0 });
    member.from('n6', { type: 'introduce', disk: '18-5' });
    const known = ['n2', 'n3', 'n4', 'n6'].map((node) => member.sentTo(node, 'introduced').map(({ disk }) => disk));
    expect(known).toEqual([[''], [''], ['backup/3'], ['18-5']]);
    const blank = new BlankMember(FIVE);
    blank.from('n4', { type: 'introduce', disk: 'backup/3' });
    blank.from('n4', { type: 'introduced', disk: '' });
    expect(blank.sentTo('n4', 'introduced')).toEqual([]);
    expect(blank.state.identity.isDisowned).toBe(true);
  });
});

describe('an empty founder that meets a bootstrapped one', () => {
  const restored = { type: 'introduce', disk: 'backup/n2' } as const;

  it('excludes itself and does not recognise the other', () => {
    const member = new BlankMember(FIVE);
    member.from('n2', restored);
    expect(member.sentTo('n2', 'introduced')).toEqual([]);
    recognise(member, 'n2', 'n3', 'n4', 'n5');
    expect(member.state.identity).toMatchObject({ isKnown: false, isDisowned: true });
  });

  it('rejects the other if an empty group has already formed', () => {
    const member = new BlankMember(FIVE);
    recognise(member, 'n2', 'n3', 'n4', 'n5');
    member.from('n2', restored);
    expect(member.sentTo('n2', 'introduced')).toEqual([{ type: 'introduced', disk: '' }]);
    expect(member.state.identity).toMatchObject({ isKnown: true, isDisowned: false });
  });
});

describe('a founder, on an empty disk', () => {
  /** Returns the reply of a node that was configured to join the founder `n9`. */
  const replyOf = (witness: BlankMember, founder: BlankMember): RaftMessage => {
    witness.from('n9', { type: 'introduce', disk: founder.state.identity.disk });
    return witness.sentTo('n9', 'introduced').at(-1)!;
  };

  it('needs every witness to confirm that the group is new', () => {
    const founder = new BlankMember(['n1'], undefined, ['n2', 'n3', 'n4']);
    const reply = replyOf(new BlankMember(['n9']), founder);
    for (const witness of ['n2', 'n3']) founder.from(witness, reply);
    recognise(founder, 'n4');
    expect(founder.state.identity).toMatchObject({ isKnown: false, isDisowned: false });
    founder.from('n4', reply);
    expect(founder.state.identity.isKnown).toBe(true);
  });

  it('is excluded by a witness that has followed a leader', () => {
    const [founder, witness] = [new BlankMember(['n1'], undefined, ['n2']), new BlankMember(['n9'])];
    witness.from('n9', append);
    founder.from('n2', replyOf(witness, founder));
    expect(founder.state.identity).toMatchObject({ isKnown: false, isDisowned: true });
  });

  it.each([true, false])('one of several founders confirms the others only if the group is new: %s', (isNew) => {
    const founder = new BlankMember(['n1', 'n2', 'n3'], undefined, ['n4']);
    const witness = new BlankMember(['n7', 'n8', 'n9']);
    if (!isNew) witness.from('n9', append);
    founder.from('n2', { type: 'introduce', disk: 'second' });
    expect(founder.sentTo('n2', 'introduced')).toEqual([]);
    founder.from('n4', replyOf(witness, founder));
    founder.from('n2', { type: 'introduce', disk: 'second' });
    expect(founder.sentTo('n2', 'introduced')).toHaveLength(isNew ? 1 : 0);
    // A founder may start late, when the group has a history.
    for (const other of ['n2', 'n3']) founder.from(other, { type: 'introduced', disk: founder.state.identity.disk });
    expect(founder.state.identity.isKnown).toBe(true);
  });

  it('needs every other founder, because the one that is down may have the only data', () => {
    const founder = new BlankMember(['n1', 'n2', 'n3', 'n4', 'n5']);
    const { identity } = founder.state;
    for (const other of ['n2', 'n3', 'n4']) founder.from(other, { type: 'introduced', disk: identity.disk });
    expect(identity.isKnown).toBe(false);
    founder.from('n5', { type: 'introduced', disk: identity.disk });
    expect(identity.isKnown).toBe(true);
  });

  it('stops waiting when it restarts without witnesses', () => {
    expect(new BlankMember(['n1'], { disk: { disk: '17-4', isKnown: false } }).state.identity.isKnown).toBe(true);
  });
});
