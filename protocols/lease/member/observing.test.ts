import { describe, expect, it } from 'vitest';
import { fingerprintOf } from '../../store/index.js';
import type { MemberObservation } from '../../../runtime/observations/lease.js';
import { IsolatedMember } from './isolated-member.fixture.js';

// Property checks see a member only through these observations, both in simulation and in production.

/** Removes and returns the observations that the member has emitted since the last call. */
function observationsOf({ node }: IsolatedMember): MemberObservation[] {
  const observed = node.observed.splice(0).map(({ observation }) => observation as MemberObservation);
  return observed.filter(({ type }) => (type as string) !== 'node-started');
}

describe('a member emits observations for', () => {
  it('its session deadline and the elections won in the session', () => {
    const member = new IsolatedMember();
    member.node.nowUs += 100_000;
    member.win();
    const [{ key } = { key: '' }] = member.state.candidacies.values();
    const won = { election: 'e', token: 5 };
    const lease = { leaseId: 'lease-1' };
    const isOfSession = ({ type }: MemberObservation): boolean => !type.startsWith('watch-');
    expect(observationsOf(member).filter(isOfSession)).toEqual([
      { type: 'session-started', ...lease, remainingMs: 800 },
      { type: 'elected', ...won, ...lease, candidate: 'me', key, checkedRevision: 6 },
    ]);
    member.keepAlive();
    member.passMs(900);
    expect(observationsOf(member).filter(isOfSession)).toEqual([
      { type: 'session-extended', ...lease, remainingMs: 900 },
      { type: 'session-lost', ...lease, reason: 'deadline' },
      { type: 'deposed', ...won, reason: 'session-lost' },
    ]);
    const other = new IsolatedMember();
    other.win();
    other.ask({ type: 'resign', election: 'e', token: 5 });
    other.store({ type: 'store-lease-gone', leaseId: 'lease-1', attempt: 0 });
    expect(observationsOf(other).filter(isOfSession).slice(-2)).toEqual([
      { type: 'resigned', ...won },
      { type: 'session-lost', ...lease, reason: 'gone' },
    ]);
  });

  it('a request that timed out, with the number of attempts', () => {
    const member = new IsolatedMember({ giveUpAfterMs: 100, retryAfterMs: 40, retryAtMostMs: 40 });
    observationsOf(member);
    member.ask({ type: 'compact', requestId: 'c#1', revision: 1 });
    member.passMs(120);
    const attempts = member.commands().filter(({ kind }) => kind === 'compact').length;
    expect(attempts).toBeGreaterThan(1);
    expect(observationsOf(member)).toEqual([{ type: 'request-given-up', requestId: 'c#1', attempts }]);
  });

  it('the start of a watch, each delivered revision, and its end', () => {
    const member = new IsolatedMember();
    observationsOf(member);
    member.ask({ type: 'watch-range', watchId: 'w', prefix: 'k', from: 'k1', without: ['delete'], fromRevision: 3 });
    const watch = [...member.state.watches.values()].find(({ owner }) => owner.for === 'client')?.id ?? '';
    const entry = { key: 'k1', value: 'x', createRevision: 3, modRevision: 4, version: 2, leaseId: '' };
    const changes = [{ revision: 4, events: [{ kind: 'put' as const, entry }] }];
    const place = { session: member.state.name, watchId: watch };
    member.store({ type: 'store-watch-batch', ...place, fromRevision: 3, nextRevision: 6, revision: 5, changes });
    member.store({ type: 'store-watch-failed', ...place, error: 'compacted', detail: '' });
    const events = [{ kind: 'put', ...entry, value: fingerprintOf('x') }];
    const [started, ...rest] = observationsOf(member);
    expect(started).toMatchObject({
      type: 'watch-started',
      prefix: 'k',
      from: 'k1',
      without: ['delete'],
      fromRevision: 3,
    });
    const name = started?.type === 'watch-started' ? started.watch : '';
    expect(rest).toEqual([
      { type: 'watch-delivered', watch: name, revision: 4, events },
      { type: 'watch-caught-up', watch: name, nextRevision: 6 },
      { type: 'watch-ended', watch: name, error: 'compacted' },
    ]);
  });
});
