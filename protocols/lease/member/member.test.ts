import { describe, expect, it } from 'vitest';
import type { CoordinatorRequest, KeyValue, WatchEvent } from '../../coordinator/index.js';
import type { StoreAnswer } from '../messages.js';
import { IsolatedMember } from './isolated-member.fixture.js';

const PUT: CoordinatorRequest = {
  type: 'txn',
  requestId: 'x#1',
  compare: [],
  then: [{ kind: 'put', key: 'k', value: 1, leaseId: '' }],
  else: [],
};

describe('lease member', () => {
  it('retries a request with the same id, then fails it with unknown', () => {
    const member = new IsolatedMember();
    member.ask(PUT);
    for (let ms = 0; ms < 8000; ms += 10) member.node.advance(10_000);
    const tries = member.commands().filter((command) => 'requestId' in command && command.requestId === 'x#1');
    expect(tries.length).toBeGreaterThan(3);
    expect(member.answers()).toMatchObject([{ type: 'failed', requestId: 'x#1', error: 'unknown' }]);
  });

  it('fails an unanswered read with unavailable', () => {
    const member = new IsolatedMember();
    member.ask({ type: 'read', operations: [{ kind: 'get', key: 'k' }] });
    for (let ms = 0; ms < 8000; ms += 10) member.node.advance(10_000);
    expect(member.answers()).toMatchObject([{ type: 'failed', error: 'unavailable' }]);
  });

  it('replies once to every caller of the same request', () => {
    const member = new IsolatedMember();
    member.ask(PUT, 1);
    member.ask(PUT, 2);
    const outcome = { kind: 'txn-done', succeeded: true, revision: 3, results: [{ kind: 'put' }] } as const;
    member.store({ type: 'store-executed', requestId: 'x#1', outcome });
    member.store({ type: 'store-executed', requestId: 'x#1', outcome });
    const answered = member.node.sent.filter(({ to }) => to === 'n2/peer').map(({ correlation }) => correlation);
    expect(answered).toEqual([-1, -2]);
  });

  it('rejects requests without an id or beyond its limits', () => {
    const member = new IsolatedMember({ maxPending: 4, maxWatches: 1 });
    member.ask({ ...PUT, requestId: '' });
    for (const n of [1, 2, 3, 4, 5]) member.ask({ ...PUT, requestId: `x#${n}` });
    expect(member.answers()[0]).toMatchObject({
      error: 'invalid',
      detail: expect.stringMatching(/requestId is empty/),
    });
    expect(member.answers().at(-1)).toMatchObject({ requestId: 'x#5', error: 'unavailable' });
    member.ask({ type: 'watch', watchId: 'a', prefix: '', fromRevision: 1 });
    member.ask({ type: 'watch', watchId: 'b', prefix: '', fromRevision: 1 });
    expect(member.answers().at(-1)).toMatchObject({ requestId: 'b', error: 'invalid' });
  });

  it('is deposed by its own clock before an unreachable store can expire the lease', () => {
    const member = new IsolatedMember();
    member.win();
    expect(member.answers().at(-1)).toMatchObject({ type: 'elected', token: 5 });
    member.node.advance(899_999);
    expect(member.answers().at(-1)).toMatchObject({ type: 'elected' });
    member.node.advance(1);
    expect(member.answers().at(-1)).toEqual({ type: 'deposed', election: 'e', token: 5 });
  });

  it('counts a renewed TTL from the request, not from the response', () => {
    const member = new IsolatedMember();
    member.win();
    member.node.advance(200_000);
    member.node.nowUs += 500_000;
    member.keepAlive();
    member.node.advance(399_999);
    expect(member.answers().at(-1)).toMatchObject({ type: 'elected' });
    member.node.advance(1);
    expect(member.answers().at(-1)).toMatchObject({ type: 'deposed' });
  });

  it('does not claim leadership with a lease that expired during a stall', () => {
    const member = new IsolatedMember();
    member.win(900_000);
    expect(member.answers().filter((answer) => answer.type === 'elected')).toEqual([]);
    expect(member.node.types()).toContain('session-lost');
    const other = new IsolatedMember();
    other.win(899_999);
    expect(other.answers().filter((answer) => answer.type === 'elected')).toHaveLength(1);
  });

  it('deletes only its own key, guarded by its create revision, when it resigns', () => {
    const member = new IsolatedMember();
    member.win();
    const { key } = [...member.state.candidacies.values()][0] ?? { key: '' };
    member.ask({ type: 'resign', election: 'e', token: 4 });
    expect(member.answers().at(-1)).toEqual({ type: 'resigned', election: 'e' });
    expect(member.state.candidacies.size).toBe(1);
    member.ask({ type: 'resign', election: 'e', token: 5 });
    expect(member.commands().at(-1)).toMatchObject({
      compare: [{ key, target: 'create', operator: '=', operand: 5 }],
      then: [{ kind: 'delete', key }],
      else: [],
    });
  });

  it('delivers each event once, in order, and requests missing ones', () => {
    const member = new IsolatedMember();
    member.ask({ type: 'watch', watchId: 'w', prefix: 'k', fromRevision: 3 });
    member.node.advance(20_000);
    const [watch] = member.sentToStore('store-watch').at(-1)?.watches ?? [];
    expect(watch).toMatchObject({ prefix: 'k', nextRevision: 3 });
    const watchId = watch?.watchId ?? '';
    const entry: KeyValue = { key: 'k', value: 1, createRevision: 1, modRevision: 1, version: 1, leaseId: '' };
    const batch = (fromRevision: number, nextRevision: number, revisions: number[]): StoreAnswer => ({
      type: 'store-watch-batch',
      session: member.state.name,
      watchId,
      fromRevision,
      nextRevision,
      revision: 9,
      changes: revisions.map((revision) => ({ revision, events: [{ kind: 'put', entry }] })),
    });
    member.store(batch(5, 10, [6]));
    expect(member.sentToStore('store-watch-next').at(-1)).toMatchObject({ watchId, nextRevision: 3 });
    member.store(batch(3, 5, [3, 4]));
    member.store(batch(3, 10, [3, 4, 6]));
    member.store(batch(5, 10, [6]));
    const delivered = member.answers().flatMap((answer) => (answer.type === 'watch-events' ? [answer.revision] : []));
    expect(delivered).toEqual([3, 4, 6]);
  });

  it('reassembles a revision from fragments despite loss and duplication', () => {
    const { member, watchId, batch, given } = watching();
    const [first, second, third] = [event('k1'), event('k2'), event('k3')];
    batch(watchId, { fromRevision: 5, nextRevision: 5, nextEvent: 1 }, [{ revision: 5, events: [first] }]);
    expect(given()).toEqual([]);
    // The second fragment is lost, so the member drops the third and requests the missing one.
    batch(watchId, { fromRevision: 5, fromEvent: 2, nextRevision: 6 }, [{ revision: 5, events: [third] }]);
    expect(given()).toEqual([]);
    expect(member.sentToStore('store-watch-next').at(-1)).toMatchObject({ nextRevision: 5, nextEvent: 1 });
    const part = { fromRevision: 5, fromEvent: 1, nextRevision: 5, nextEvent: 2 };
    batch(watchId, part, [{ revision: 5, events: [second] }]);
    batch(watchId, part, [{ revision: 5, events: [second] }]);
    batch(watchId, { fromRevision: 5, fromEvent: 2, nextRevision: 6 }, [{ revision: 5, events: [third] }]);
    expect(given()).toEqual([['k1', 'k2', 'k3']]);
  });

  it('discards a partial revision when it is resent from the start', () => {
    const { watchId, batch, given } = watching();
    batch(watchId, { fromRevision: 5, nextRevision: 5, nextEvent: 1 }, [{ revision: 5, events: [event('k1')] }]);
    const whole = [{ revision: 5, events: [event('k1'), event('k2')] }];
    batch(watchId, { fromRevision: 5, nextRevision: 6 }, whole);
    batch(watchId, { fromRevision: 5, nextRevision: 6 }, whole);
    expect(given()).toEqual([['k1', 'k2']]);
  });

  it('starts a watch from revision 0 at the store’s current revision, and observes its end', () => {
    const member = new IsolatedMember();
    member.ask({ type: 'watch', watchId: 'mine', prefix: 'k', fromRevision: 0 });
    const watchId = [...member.state.watches.keys()].at(-1) ?? '';
    const batch = (fromRevision: number, nextRevision: number, events: WatchEvent[]): void => {
      const changes = events.length === 0 ? [] : [{ revision: fromRevision, events }];
      const place = { fromRevision, nextRevision, revision: nextRevision - 1 };
      member.store({ type: 'store-watch-batch', session: member.state.name, watchId, ...place, changes });
    };
    expect(member.answers()).toEqual([]);
    batch(7, 7, []);
    expect(member.answers()).toEqual([{ type: 'watch-started', watchId: 'mine', revision: 7 }]);
    batch(7, 9, [event('k1')]);
    batch(7, 9, [event('k1')]);
    expect(member.answers().slice(1)).toMatchObject([{ type: 'watch-events', revision: 7 }]);
    member.ask({ type: 'unwatch', watchId: 'mine' });
    expect(member.node.types().slice(-2)).toEqual(['watch-caught-up', 'watch-ended']);
  });

  it('reports progress on request, up to what it has delivered', () => {
    const { member, watchId, batch } = watching();
    const progress = (): unknown[] => member.answers().filter(({ type }) => (type as string) === 'watch-progress');
    member.ask({ type: 'watch-progress-wanted', watchId: 'mine' });
    // More events are pending, so there is no progress to report yet.
    batch(watchId, { fromRevision: 5, nextRevision: 7 }, [{ revision: 6, events: [event('k1')] }], 9);
    expect(progress()).toEqual([]);
    batch(watchId, { fromRevision: 7, nextRevision: 10 }, [], 9);
    expect(progress()).toEqual([{ type: 'watch-progress', watchId: 'mine', revision: 9 }]);
    batch(watchId, { fromRevision: 10, nextRevision: 10 }, [], 9);
    expect(progress()).toHaveLength(1);
  });

  it('adds the namespace to watches and transactions and strips it from results', () => {
    const member = new IsolatedMember({ namespace: 'tenant/' });
    member.ask({ type: 'watch-range', watchId: 'w', prefix: 'k', from: 'k1', end: 'k5', fromRevision: 5 });
    const watch = [...member.state.watches.values()].find(({ owner }) => owner.for === 'client');
    expect(watch?.filter).toEqual({ prefix: 'tenant/k', from: 'tenant/k1', end: 'tenant/k5' });
    const changes = [{ revision: 5, events: [event('tenant/k1')] }];
    const place = { session: member.state.name, watchId: watch?.id ?? '', fromRevision: 5, nextRevision: 6 };
    member.store({ type: 'store-watch-batch', ...place, revision: 5, changes });
    expect(member.answers().at(-1)).toMatchObject({ type: 'watch-events', events: [{ entry: { key: 'k1' } }] });
    member.ask(PUT);
    expect(member.commands().at(-1)).toMatchObject({ then: [{ kind: 'put', key: 'tenant/k' }] });
    const results = [{ kind: 'put' as const, previous: event('tenant/k').entry }];
    const outcome = { kind: 'txn-done', succeeded: true, revision: 6, results } as const;
    member.store({ type: 'store-executed', requestId: 'x#1', outcome });
    expect(member.answers().at(-1)).toMatchObject({ type: 'txn-done', results: [{ previous: { key: 'k' } }] });
  });

  it('applies the namespace to reads and elections', () => {
    const member = new IsolatedMember({ namespace: 'tenant/' });
    const get = { kind: 'get' as const, key: 'k' };
    member.ask({ type: 'read', operations: [get] });
    const read = member.sentToStore('store-read').find(({ operations }) => operations[0]?.kind === 'get');
    expect(read?.operations).toEqual([{ kind: 'get', key: 'tenant/k' }]);
    const found = event('tenant/k').entry;
    member.store({
      type: 'store-read-done',
      readId: read?.readId ?? '',
      revision: 3,
      results: [{ kind: 'get', found }],
    });
    expect(member.answers().at(-1)).toMatchObject({ results: [{ kind: 'get', found: { key: 'k' } }] });
    member.startSession();
    member.ask({ type: 'campaign', election: 'e', candidate: 'me' });
    expect(JSON.stringify(member.commands().at(-1))).toContain('tenant/election/e/');
  });
});

function event(key: string): WatchEvent {
  const entry = { key, value: 1, createRevision: 5, modRevision: 5, version: 1, leaseId: '' };
  return { kind: 'put', entry };
}

/** A member with a client's watch from revision 5 on. */
function watching() {
  const member = new IsolatedMember();
  member.ask({ type: 'watch', watchId: 'mine', prefix: 'k', fromRevision: 5 });
  const watchId = [...member.state.watches.values()].find(({ owner }) => owner.for === 'client')?.id ?? '';
  type Batch = Extract<StoreAnswer, { type: 'store-watch-batch' }>;
  const batch = (
    id: string,
    place: Pick<Batch, 'fromRevision' | 'fromEvent' | 'nextRevision' | 'nextEvent'>,
    changes: Batch['changes'],
    revision = 5,
  ): void => {
    const session = member.state.name;
    member.store({ type: 'store-watch-batch', session, watchId: id, revision, changes, ...place });
  };
  const given = (): string[][] =>
    member
      .answers()
      .flatMap((answer) => (answer.type === 'watch-events' ? [answer.events.map(({ entry }) => entry.key)] : []));
  return { member, watchId, batch, given };
}
