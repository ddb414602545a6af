import { describe, expect, it } from 'vitest';
import type { KeyValue, WatchEvent } from '../../coordinator/index.js';
import type { LeaseRequest } from '../client-messages.js';
import type { StoreAnswer, WatchSpec } from '../messages.js';
import { IsolatedMember } from './isolated-member.fixture.js';

type Batch = Extract<StoreAnswer, { type: 'store-watch-batch' }>;

const entry: KeyValue = { key: 'k', value: 1, createRevision: 1, modRevision: 1, version: 1, leaseId: '' };
const event: WatchEvent = { kind: 'put', entry };

/** A member with one client watch, named `mine`. */
class Watching extends IsolatedMember {
  constructor(options: Partial<Extract<LeaseRequest, { type: 'watch-range' }>> = {}) {
    super({ roundEveryMs: 300 });
    this.watch(options);
  }
  watch(options: Partial<Extract<LeaseRequest, { type: 'watch-range' }>> = {}): void {
    this.ask({ type: 'watch-range', watchId: 'mine', prefix: '', fromRevision: 5, ...options });
  }
  get watchId(): string {
    return [...this.state.watches.values()].findLast(({ owner }) => owner.for === 'client')?.id ?? '';
  }
  batch(place: Partial<Batch> & Pick<Batch, 'fromRevision' | 'nextRevision'>, ...revisions: number[]): void {
    const { watchId } = this;
    const changes = revisions.map((revision) => ({ revision, events: [event] }));
    const session = this.state.name;
    const { nextRevision } = place;
    this.store({ type: 'store-watch-batch', session, watchId, revision: nextRevision - 1, changes, ...place });
  }
  /** The watch's entry in the last `store-watch` message. */
  sentWatchSpec(): WatchSpec | undefined {
    return this.sentToStore('store-watch')
      .at(-1)
      ?.watches.find(({ watchId }) => watchId === this.watchId);
  }
  /** The revisions and progress notifications that the client received. */
  heard(): unknown[] {
    return this.answers().flatMap((answer): unknown[] => {
      const { type, revision } = answer as { type: string; revision?: number };
      if (type === 'watch-events') return [revision];
      return type === 'watch-progress' ? [`up to ${revision}`] : [];
    });
  }
}

describe('watch rounds', () => {
  it('list each watch with its filter and position, including the sub-revision', () => {
    const options = { prefix: 'p', from: 'pa', end: 'pz', without: ['delete' as const], previous: true };
    const member = new Watching(options);
    member.passMs(20);
    expect(member.sentWatchSpec()).toEqual({ watchId: member.watchId, ...options, nextRevision: 5 });
    member.batch({ fromRevision: 5, nextRevision: 6, nextEvent: 2, revision: 6 }, 5, 6);
    member.passMs(300);
    expect(member.sentWatchSpec()).toEqual({ watchId: member.watchId, ...options, nextRevision: 6, nextEvent: 2 });
  });

  it('are sent soon after a change, coalesced, and otherwise periodically', () => {
    const member = new Watching();
    member.passMs(20);
    const atMs: number[] = [];
    let seen = member.sentToStore('store-watch').length;
    for (let ms = 1; ms <= 700; ms++) {
      if (ms === 101 || ms === 103 || ms === 110) member.watch({ watchId: `at ${ms}` });
      member.passMs(1);
      const rounds = member.sentToStore('store-watch');
      for (; seen < rounds.length; seen++) atMs.push(ms);
    }
    expect(atMs).toEqual([101, 121, 421]);
  });

  it('have increasing numbers and omit closed watches', () => {
    const member = new Watching();
    member.passMs(20);
    member.ask({ type: 'unwatch', watchId: 'mine' });
    member.passMs(700);
    const rounds = member.sentToStore('store-watch').map(({ round }) => round);
    expect(rounds).toEqual(rounds.map((_, index) => (rounds[0] ?? 0) + index));
    expect(member.sentToStore('store-watch').at(-1)?.watches).toEqual([]);
  });
});

describe('a client’s watch', () => {
  it('reports progress once when it advances without events, if enabled', () => {
    for (const progress of [true, false]) {
      const member = new Watching({ progress });
      member.batch({ fromRevision: 5, nextRevision: 7 }, 5, 6);
      member.batch({ fromRevision: 7, nextRevision: 9 }, 7);
      member.batch({ fromRevision: 9, nextRevision: 11 });
      member.batch({ fromRevision: 9, nextRevision: 11 });
      expect(member.heard()).toEqual(progress ? [5, 6, 7, 'up to 8', 'up to 10'] : [5, 6, 7]);
    }
  });

  it('requests a report in each round until its client has received the progress', () => {
    const member = new Watching();
    member.passMs(20);
    expect(member.sentWatchSpec()).not.toHaveProperty('report');
    member.ask({ type: 'watch-progress-wanted', watchId: 'mine' });
    member.passMs(20);
    expect(member.sentWatchSpec()).toMatchObject({ report: true });
    member.batch({ fromRevision: 5, nextRevision: 5 });
    expect(member.heard()).toEqual(['up to 4']);
    member.passMs(300);
    expect(member.sentWatchSpec()).not.toHaveProperty('report');
  });

  it('ignores messages for an earlier incarnation that used the same watch ids', () => {
    const member = new Watching();
    const session = 'an earlier life';
    const { watchId } = member;
    member.batch({ fromRevision: 5, nextRevision: 6, session }, 5);
    member.store({ type: 'store-watch-failed', session, watchId, error: 'compacted', detail: '' });
    expect(member.answers().map(({ type }) => type)).toEqual(['watch-started']);
    member.batch({ fromRevision: 5, nextRevision: 6 }, 5);
    expect(member.heard()).toEqual([5]);
  });

  it('replaces a watch with the same id from the same client only', () => {
    const member = new Watching();
    const former = member.watchId;
    member.ask({ type: 'watch', watchId: 'mine', prefix: '', fromRevision: 5 }, 1, 'n2/other');
    const foreign = member.watchId;
    member.watch({ fromRevision: 7 });
    expect([member.state.watches.has(former), member.state.watches.has(foreign)]).toEqual([false, true]);
    expect(member.state.watches.get(member.watchId)?.nextRevision).toBe(7);
    member.watch({ fromRevision: -1 });
    expect(member.answers().at(-1)).toMatchObject({ type: 'failed', requestId: 'mine', error: 'invalid' });
  });

  it('can be closed only by its own client', () => {
    const member = new Watching();
    member.ask({ type: 'unwatch', watchId: 'mine' }, 1, 'n2/other');
    expect(member.watchId).not.toBe('');
    member.ask({ type: 'unwatch', watchId: 'mine' });
    expect(member.watchId).toBe('');
  });

  it('is observed with its filter once its start revision is known', () => {
    for (const fromRevision of [5, 0]) {
      const member = new Watching({ fromRevision, prefix: 'p', from: 'pa', end: 'pz', without: ['delete'] });
      const started = (): unknown[] =>
        member.node.observed.map(({ observation }) => observation).filter(({ type }) => type === 'watch-started');
      expect(started()).toHaveLength(fromRevision === 0 ? 0 : 1);
      member.batch({ fromRevision: 5, nextRevision: 5 });
      const watch = `${member.state.name}/${member.watchId}`;
      const options = { prefix: 'p', from: 'pa', end: 'pz', without: ['delete'] };
      expect(started()).toEqual([{ type: 'watch-started', watch, ...options, fromRevision: 5 }]);
    }
  });

  it('ends with the store’s error, or fails if it never started', () => {
    for (const [fromRevision, answer] of [
      [5, { type: 'watch-ended', watchId: 'mine', error: 'compacted' }],
      [0, { type: 'failed', requestId: 'mine', error: 'compacted', detail: 'gone' }],
    ] as const) {
      const member = new Watching({ fromRevision });
      const failure = { type: 'store-watch-failed', error: 'compacted', detail: 'gone' } as const;
      member.store({ ...failure, session: 'of another life', watchId: member.watchId });
      expect(member.state.watches.size).toBe(1);
      member.store({ ...failure, session: member.state.name, watchId: member.watchId });
      expect(member.answers().at(-1)).toEqual(answer);
      expect(member.state.watches.size).toBe(0);
    }
  });
});
