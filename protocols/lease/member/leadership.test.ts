import { describe, expect, it } from 'vitest';
import type { KeyValue, WatchEvent } from '../../coordinator/index.js';
import { IsolatedMember } from './isolated-member.fixture.js';

const PROCLAIM = { type: 'proclaim', requestId: 'p#1', election: 'e', token: 5, candidate: 'news' } as const;

function candidate(createRevision: number, modRevision = createRevision, value = `of ${modRevision}`): KeyValue {
  return { key: `election/e/l/${createRevision}`, value, createRevision, modRevision, version: 1, leaseId: 'l' };
}

describe('a proclamation', () => {
  it('updates the leader’s key if it still exists', () => {
    for (const succeeded of [true, false]) {
      const member = new IsolatedMember({ namespace: 'tenant/' });
      member.win();
      const key = member.state.candidacies.get('e')?.key;
      member.ask(PROCLAIM);
      expect(member.commands().at(-1)).toEqual({
        kind: 'txn',
        requestId: 'p#1',
        else: [],
        compare: [{ key, target: 'create', operator: '=', operand: 5 }],
        then: [{ kind: 'put', key, value: 'news', leaseId: 'lease-1' }],
      });
      const outcome = { kind: 'txn-done', succeeded, revision: 9, results: [] } as const;
      member.store({ type: 'store-executed', requestId: 'p#1', outcome });
      const about = { requestId: 'p#1', election: 'e', token: 5 };
      expect(member.answers().at(-1)).toEqual(
        succeeded ? { type: 'proclaimed', ...about, revision: 9 } : { type: 'proclaim-refused', ...about },
      );
      expect(member.node.observed.at(-1)?.observation).toEqual({
        type: 'txn-acknowledged',
        requestId: 'p#1',
        revision: 9,
        succeeded,
      });
    }
  });

  it('is accepted only from the current leader with its token', () => {
    const member = new IsolatedMember();
    const refused = (token: number, from = 'n2/peer'): boolean => {
      member.ask({ ...PROCLAIM, token }, 1, from);
      const { to, message } = member.node.sent.at(-1) ?? {};
      return to === from && message?.type === 'proclaim-refused';
    };
    expect(refused(5)).toBe(true);
    member.win();
    expect([refused(4), refused(0), refused(5, 'n2/other'), refused(5)]).toEqual([true, true, true, false]);
    member.passMs(900);
    expect(refused(5)).toBe(true);
  });

  it('passes on an error from the store', () => {
    const member = new IsolatedMember();
    member.win();
    member.ask(PROCLAIM);
    const outcome = { kind: 'failed', error: 'lease-not-found', detail: 'it has ended' } as const;
    member.store({ type: 'store-executed', requestId: 'p#1', outcome });
    expect(member.answers().at(-1)).toMatchObject({ type: 'failed', requestId: 'p#1', error: 'lease-not-found' });
  });
});

describe('the leader', () => {
  it('is read within the namespace of the member', () => {
    const member = new IsolatedMember({ namespace: 'tenant/' });
    member.ask({ type: 'read-leader', election: 'e' });
    expect(member.sentToStore('store-read').at(-1)?.operations).toMatchObject([{ prefix: 'tenant/election/e/' }]);
  });

  it('is the oldest candidate', () => {
    for (const [found, leader] of [
      [[], null],
      [[candidate(3, 7)], { candidate: 'of 7', token: 3 }],
    ] as const) {
      const member = new IsolatedMember();
      member.ask({ type: 'read-leader', election: 'e' });
      const asked = member.sentToStore('store-read').at(-1);
      const sort = { by: 'create', order: 'ascending' };
      expect(asked?.operations).toEqual([{ kind: 'range', prefix: 'election/e/', limit: 1, sort }]);
      const results = [{ kind: 'range' as const, found, more: false }];
      member.store({ type: 'store-read-done', readId: asked?.readId ?? '', revision: 9, results });
      expect(member.answers()).toEqual([{ type: 'election-leader', election: 'e', leader, revision: 9 }]);
    }
  });
});

/** A member with a client that observes the election. */
class Observing extends IsolatedMember {
  constructor(options: object = {}) {
    super(options);
    this.observes();
  }
  observes(from = 'n2/peer', election = 'e'): void {
    this.ask({ type: 'observe-election', election }, 1, from);
  }
  get watchId(): string | undefined {
    return [...this.state.watches.values()].find(({ owner }) => owner.for === 'observation')?.id;
  }
  reads(revision: number, ...found: KeyValue[]): void {
    const read = this.sentToStore('store-read').findLast((one) => JSON.stringify(one).includes('election/e/'));
    const results = [{ kind: 'range' as const, found, more: false }];
    this.store({ type: 'store-read-done', readId: read?.readId ?? '', revision, results });
  }
  happens(revision: number, ...events: WatchEvent[]): void {
    const watchId = this.watchId ?? '';
    const fromRevision = this.state.watches.get(watchId)?.nextRevision ?? 0;
    const place = { fromRevision, nextRevision: revision + 1, revision };
    const changes = [{ revision, events }];
    this.store({ type: 'store-watch-batch', session: this.state.name, watchId, ...place, changes });
  }
  sentToClient(): unknown[] {
    return this.node.sent.flatMap(({ message }) =>
      message.type === 'leader-observed' ? [(message as unknown as { leader: { candidate: string } }).leader] : [],
    );
  }
}

const put = (entry: KeyValue): WatchEvent => ({ kind: 'put', entry });
const gone = (entry: KeyValue): WatchEvent => ({ kind: 'delete', entry });

describe('an election observer', () => {
  it('is notified of each leader and each proclamation', () => {
    const member = new Observing();
    member.reads(8, candidate(6), candidate(3, 7));
    expect(member.state.watches.get(member.watchId ?? '')).toMatchObject({ nextRevision: 9 });
    member.happens(9, put(candidate(9)));
    member.happens(10, put(candidate(3, 10)));
    // The new leader's key was written before the previous leader last proclaimed a value.
    member.happens(11, gone(candidate(3, 11)));
    member.happens(12, gone(candidate(9, 12)), gone(candidate(6, 12)));
    member.happens(13, put(candidate(13)));
    expect(member.sentToClient()).toEqual([
      { candidate: 'of 7', token: 3 },
      { candidate: 'of 10', token: 3 },
      { candidate: 'of 6', token: 6 },
      { candidate: 'of 13', token: 13 },
    ]);
    expect(member.node.observed.at(-1)?.observation).toMatchObject({
      type: 'leader-observed',
      election: 'e',
      token: 13,
      candidate: 'of 13',
      revision: 13,
      seenRevision: 13,
    });
  });

  it('reads again after compaction and is notified only of changes', () => {
    const member = new Observing();
    member.reads(8, candidate(3));
    const failed = { type: 'store-watch-failed', error: 'compacted', detail: '' } as const;
    for (const found of [candidate(3), candidate(6)]) {
      member.store({ ...failed, session: member.state.name, watchId: member.watchId ?? '' });
      member.reads(20, found);
    }
    expect(member.sentToClient()).toEqual([
      { candidate: 'of 3', token: 3 },
      { candidate: 'of 6', token: 6 },
    ]);
  });

  it('is per client, and ignores late responses after it stops observing', () => {
    const member = new Observing();
    member.observes('n2/other');
    member.ask({ type: 'unobserve-election', election: 'e' }, 1, 'n2/other');
    member.reads(8, candidate(3));
    expect([member.sentToClient(), member.state.observers.size]).toEqual([[], 1]);
    const stays = new Observing();
    stays.reads(8, candidate(3));
    stays.ask({ type: 'unobserve-election', election: 'e' }, 1, 'n2/other');
    expect(stays.watchId).toBeDefined();
    stays.ask({ type: 'unobserve-election', election: 'e' });
    expect([stays.watchId, stays.state.observers.size]).toEqual([undefined, 0]);
  });

  it('gets the last leader again on a repeated request, and is rejected beyond the limit', () => {
    const member = new Observing({ maxWatches: 1 });
    member.observes();
    expect(member.sentToClient()).toEqual([]);
    member.reads(8, candidate(3));
    member.observes();
    expect(member.sentToClient()).toEqual([
      { candidate: 'of 3', token: 3 },
      { candidate: 'of 3', token: 3 },
    ]);
    member.observes('n2/peer', 'f');
    expect(member.answers().at(-1)).toMatchObject({ type: 'failed', requestId: 'f', error: 'invalid' });
  });
});
