import { describe, expect, it } from 'vitest';
import type { KeyValue, WatchEvent } from '../../coordinator/index.js';
import { IsolatedMember } from './isolated-member.fixture.js';

function keyOf(node: string, modRevision: number, leaseId: string): KeyValue {
  return { key: `members/${node}`, value: {}, createRevision: 1, modRevision, version: 1, leaseId };
}

/** A member that registered at revision 5 and read the membership at revision 6. */
class Registered extends IsolatedMember {
  constructor(before: KeyValue | null = null, ...others: string[]) {
    super();
    this.startSession();
    const results = [{ kind: 'get' as const, found: before }, { kind: 'put' as const }];
    const outcome = { kind: 'txn-done', succeeded: true, revision: 5, results } as const;
    this.store({ type: 'store-executed', requestId: this.requestIdOf('txn', 'members/n1'), outcome });
    this.calledRoll(6, 'n1', ...others);
  }
  calledRoll(revision: number, ...nodes: string[]): void {
    const found = nodes.map((node) => keyOf(node, 5, 'lease-1'));
    const { readId = '' } = this.sentToStore('store-read').at(-1) ?? {};
    this.store({ type: 'store-read-done', readId, revision, results: [{ kind: 'range', found, more: false }] });
  }
  happens(revision: number, kind: WatchEvent['kind'], node: string, leaseId = 'lease-1'): void {
    const watch = [...this.state.watches.values()].find(({ owner }) => owner.for === 'membership');
    const place = { fromRevision: watch?.nextRevision ?? 0, nextRevision: revision + 1, revision };
    const changes = [{ revision, events: [{ kind, entry: keyOf(node, revision, leaseId) }] }];
    const about = { session: this.state.name, watchId: watch?.id ?? '' };
    this.store({ type: 'store-watch-batch', ...about, ...place, changes });
  }
  /** Ends the membership watch with a `compacted` error, and responds to the read that the member sends next. */
  findsAfterCompaction(...nodes: string[]): void {
    const watch = [...this.state.watches.values()].find(({ owner }) => owner.for === 'membership');
    const about = { session: this.state.name, watchId: watch?.id ?? '' };
    this.store({ type: 'store-watch-failed', ...about, error: 'compacted', detail: '' });
    this.calledRoll(3_000, ...nodes);
  }
  /** How many times the member has tried to put its key. */
  get registrations(): number {
    return new Set(
      this.commands().flatMap((one) =>
        one.kind === 'txn' && JSON.stringify(one).includes('members/n1') ? [one.requestId] : [],
      ),
    ).size;
  }
  sentToClient(): string[] {
    return this.answers().flatMap((answer) =>
      answer.type === 'members'
        ? [
            answer.members
              .filter(({ alive }) => alive)
              .map(({ node }) => node)
              .join(),
          ]
        : [],
    );
  }
}

describe('the key of a member', () => {
  it('is put again if its deletion was missed because of compaction', () => {
    const member = new Registered();
    member.findsAfterCompaction('n1');
    expect(member.registrations).toBe(1);
    member.findsAfterCompaction('n2');
    expect(member.registrations).toBe(2);
  });

  it('revokes only the lease of an earlier incarnation', () => {
    expect(new Registered(keyOf('n1', 3, 'lease-0')).revoked()).toEqual(['lease-0']);
    expect(new Registered(keyOf('n1', 3, 'lease-1')).revoked()).toEqual([]);
    expect(new Registered(keyOf('n1', 3, '')).revoked()).toEqual([]);
    expect(new Registered(null).revoked()).toEqual([]);
  });

  it('is put again if a delayed request overwrote or deleted it', () => {
    const cases: [number, WatchEvent['kind'], string, string, boolean][] = [
      [7, 'delete', 'n1', 'lease-1', true],
      [7, 'put', 'n1', 'lease-0', true],
      [7, 'put', 'n1', 'lease-1', false],
      [7, 'delete', 'n2', 'lease-1', false],
    ];
    for (const [revision, kind, node, leaseId, isPutAgain] of cases) {
      const member = new Registered();
      member.happens(revision, kind, node, leaseId);
      expect(member.registrations, `${kind} of ${node} under ${leaseId}`).toBe(isPutAgain ? 2 : 1);
    }
  });

  it('does not end the session if the store rejects it', () => {
    const member = new IsolatedMember();
    member.startSession();
    const requestId = member.requestIdOf('txn', 'members/n1');
    const outcome = { kind: 'failed', error: 'invalid', detail: 'too long' } as const;
    member.store({ type: 'store-executed', requestId, outcome });
    expect(member.state.session).toMatchObject({ phase: 'live', leaseId: 'lease-1' });
  });

  it('is not put again for events that precede its registration', () => {
    const member = new IsolatedMember();
    member.startSession();
    const { readId = '' } = member.sentToStore('store-read').at(-1) ?? {};
    member.store({
      type: 'store-read-done',
      readId,
      revision: 2,
      results: [{ kind: 'range', found: [], more: false }],
    });
    const requestId = member.requestIdOf('txn', 'members/n1');
    const results = [{ kind: 'get' as const, found: null }, { kind: 'put' as const }];
    member.store({
      type: 'store-executed',
      requestId,
      outcome: { kind: 'txn-done', succeeded: true, revision: 5, results },
    });
    const watchId = [...member.state.watches.keys()][0] ?? '';
    const events = [
      { revision: 3, events: [{ kind: 'put' as const, entry: keyOf('n1', 3, 'lease-0') }] },
      { revision: 4, events: [{ kind: 'delete' as const, entry: keyOf('n1', 4, 'lease-0') }] },
      { revision: 5, events: [{ kind: 'put' as const, entry: keyOf('n1', 5, 'lease-1') }] },
    ];
    const place = { fromRevision: 3, nextRevision: 6, revision: 5 };
    member.store({ type: 'store-watch-batch', session: member.state.name, watchId, ...place, changes: events });
    expect(member.requestIdOf('txn', 'members/n1')).toBe(requestId);
  });
});

describe('a membership watcher', () => {
  it('is notified immediately and on each actual change', () => {
    const member = new Registered();
    member.ask({ type: 'watch-members' });
    expect(member.sentToClient()).toEqual(['n1']);
    const after = (['put', 'put', 'delete', 'delete'] as const).map((kind, index) => {
      member.happens(7 + index, kind, 'n2');
      return member.sentToClient().slice(1);
    });
    expect(after).toEqual([['n1,n2'], ['n1,n2'], ['n1,n2', 'n1'], ['n1,n2', 'n1']]);
  });

  it('is notified after compaction only if the membership changed', () => {
    const member = new Registered();
    member.ask({ type: 'watch-members' });
    member.findsAfterCompaction('n1');
    member.findsAfterCompaction('n1', 'n2');
    expect(member.sentToClient()).toEqual(['n1', 'n1,n2']);
  });

  it('waits for the first response from the store', () => {
    const member = new IsolatedMember();
    member.ask({ type: 'watch-members' });
    expect(member.answers()).toEqual([]);
    const { readId = '' } = member.sentToStore('store-read').at(-1) ?? {};
    const found = [keyOf('n2', 1, 'x')];
    member.store({ type: 'store-read-done', readId, revision: 2, results: [{ kind: 'range', found, more: false }] });
    expect(member.answers()).toEqual([
      {
        type: 'members',
        members: [
          { node: 'n1', alive: false },
          { node: 'n2', alive: true },
        ],
      },
    ]);
  });
});
