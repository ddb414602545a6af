import { describe, expect, it } from 'vitest';
import { actor } from '../../runtime/actor/actor.js';
import type { Plain } from '../../runtime/schema/data.js';
import { HandDrivenNode } from '../../runtime/actor/hand-driven-node.fixture.js';
import { messages } from '../../runtime/schema/schema.js';
import { configurationOf } from './configuration/configuration.js';
import { raftAnswerFields, type RaftAnswer, type RaftMessage, type RaftMessageOf } from './messages.js';
import { raftMember } from './raft.js';
import { noSessions } from './sessions/sessions.js';
import { makeSnapshot } from './snapshots/snapshot.js';

/** A state machine that stores words and notifies subscribers of each non-empty word. */
const words = {
  init: () => ({ said: [] as string[] }),
  apply(state: { said: string[] }, command: Plain) {
    state.said.push(String(command));
    return command === '' ? { result: null } : { result: null, notice: `${state.said.length} ${String(command)}` };
  },
  summary: (state: { said: string[] }) => state.said.length,
  query: (state: { said: string[] }) => state.said,
};

/** Records the notifications it receives. */
const listener = actor(messages('listener', { ...raftAnswerFields, start: {} }), {
  init: () => ({ heard: [] as RaftAnswer[] }),
  on: {
    start: (context) => context.send(`${context.node}/raft`, { type: 'subscribe' }),
    'raft-status': (_, state, message) => void state.heard.push(message),
    'raft-applied': (_, state, message) => void state.heard.push(message),
    'raft-restored': (_, state, message) => void state.heard.push(message),
  },
});

class Subscribed {
  readonly node: HandDrivenNode;
  constructor() {
    const timing = { electionTimeoutMs: { min: 100, max: 200 }, heartbeatMs: 20, preVote: false };
    const member = raftMember(words, { members: ['n1', 'n2', 'n3'], ...timing, leaderStickiness: false });
    const listeners = ['early', 'late'].map((name) => ({ name, definition: listener, params: null }));
    this.node = new HandDrivenNode([member, ...listeners]);
    this.node.storage.sync();
    const introduced = this.node.sent.find(({ message }) => message.type === 'introduce')?.message;
    const { disk } = introduced as RaftMessageOf<'introduce'>;
    this.from('n2', { type: 'introduced', disk });
    this.from('n3', { type: 'introduced', disk });
  }
  from(member: string, message: RaftMessage): void {
    this.node.tell('n1/raft', message, { from: `${member}/raft` });
    this.node.storage.sync();
  }
  start(name: string): void {
    this.node.tell(`n1/${name}`, { type: 'start' });
  }
  /** The notifications received since the last call. */
  heard(name = 'early'): RaftAnswer[] {
    return (this.node.node.stateOf(name) as { heard: RaftAnswer[] }).heard.splice(0);
  }
  append(term: number, prevIndex: number, commands: readonly string[], commit: number): void {
    const entries = commands.map((command, i) => ({ term, requestId: `${term}/${prevIndex + i}`, command }));
    const prevTerm = prevIndex === 0 ? 0 : term;
    this.from('n2', { type: 'append-entries', term, prevIndex, prevTerm, entries, commit, round: commit + prevIndex });
  }
  advance(ms: number): void {
    this.node.advance(ms * 1000);
    this.node.storage.sync();
  }
}

const status = (role: string, term: number, leader: string, ...inContact: string[]) => ({
  type: 'raft-status',
  role,
  term,
  leader,
  inContact,
});

describe('a subscriber', () => {
  it('receives applied entries in log order from the time it subscribed', () => {
    const member = new Subscribed();
    member.start('early');
    expect(member.heard()).toEqual([status('follower', 0, ''), { type: 'raft-applied', index: 0, notices: [] }]);
    member.append(1, 0, ['a', '', 'b', 'c'], 3);
    expect(member.heard().at(-1)).toEqual({ type: 'raft-applied', index: 3, notices: ['1 a', '3 b'] });
    member.start('late');
    expect(member.heard('late')).toEqual([
      status('follower', 1, 'n2'),
      { type: 'raft-restored', index: 3, summary: 3 },
    ]);
    member.append(1, 4, [], 4);
    for (const name of ['early', 'late']) {
      expect(member.heard(name)).toEqual([{ type: 'raft-applied', index: 4, notices: ['4 c'] }]);
    }
  });

  it('is notified exactly when the role, term, leader or contacts change', () => {
    const member = new Subscribed();
    member.start('early');
    member.heard();
    const vote = { type: 'request-vote', lastIndex: 0, lastTerm: 0, transfer: false } as const;
    member.from('n3', { ...vote, term: 4 });
    member.from('n3', { ...vote, term: 4 });
    expect(member.heard()).toEqual([status('follower', 4, '')]);
    member.append(4, 0, [], 0);
    member.append(4, 0, [], 0);
    expect(member.heard()).toEqual([status('follower', 4, 'n2')]);
    member.advance(200);
    expect(member.heard()).toEqual([status('candidate', 5, '')]);
    member.from('n3', { type: 'vote', term: 5, granted: true });
    expect(member.heard()).toEqual([status('leader', 5, 'n1', 'n1', 'n2', 'n3')]);
    for (let round = 0; round < 12; round++) {
      member.from('n3', { type: 'append-accepted', term: 5, index: 0, round });
      member.advance(20);
    }
    expect(member.heard()).toEqual([status('leader', 5, 'n1', 'n1', 'n3')]);
    member.from('n3', { type: 'vote', term: 6, granted: false });
    expect(member.heard()).toEqual([status('follower', 6, '')]);
  });

  it('is notified when one contact replaces another after the maximum election timeout', () => {
    const member = new Subscribed();
    member.advance(200);
    member.from('n3', { type: 'vote', term: 1, granted: true });
    member.start('early');
    let round = 0;
    const beat = (...heard: string[]): void => {
      for (const other of heard) member.from(other, { type: 'append-accepted', term: 1, index: 0, round: ++round });
      member.advance(20);
    };
    for (let n = 0; n < 12; n++) beat('n2');
    expect(member.heard().at(-1)).toEqual(status('leader', 1, 'n1', 'n1', 'n2'));
    for (let n = 0; n < 9; n++) beat();
    beat('n3');
    expect(member.heard()).toEqual([status('leader', 1, 'n1', 'n1', 'n3')]);
  });

  it('receives a summary when a snapshot is installed', () => {
    const member = new Subscribed();
    member.start('early');
    const replica = { machine: { said: ['a', 'b'] }, requests: new Map(), sessions: noSessions(), stateHash: 1 };
    const configuration = configurationOf(['n1', 'n2', 'n3']);
    const place = { index: 5, term: 1, prefixHash: 1, configurationIndex: 0, configuration };
    const { head, image } = makeSnapshot(words, replica, place);
    member.from('n2', { type: 'install-snapshot', term: 1, head, offset: 0, data: image, round: 0 });
    expect(member.heard().at(-1)).toEqual({ type: 'raft-restored', index: 5, summary: 2 });
    member.append(1, 5, ['c'], 6);
    expect(member.heard()).toEqual([{ type: 'raft-applied', index: 6, notices: ['3 c'] }]);
  });

  it('on another node receives nothing', () => {
    const member = new Subscribed();
    member.node.sent.length = 0;
    member.node.tell('n1/raft', { type: 'subscribe' }, { from: 'n2/early' });
    member.append(1, 0, ['a'], 1);
    expect(member.node.sent.filter(({ to }) => to === 'n2/early')).toEqual([]);
  });
});
