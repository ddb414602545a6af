import { beforeEach, expect, it, vi } from 'vitest';
import { REAL_TIMERS } from '../../runtime/node/real-time.js';
import { Follower } from './follower.js';

beforeEach(() => {
  vi.useFakeTimers().clearAllTimers();
  // `sleep` uses these.
  Object.assign(REAL_TIMERS, { setTimeout, clearTimeout });
});

/** A follower of an empty store. `watch` is what the relay reports. */
function following(cursorRevision = 0) {
  const watch = { isWatching: true, revision: 5, ids: [], values: [] };
  const feed = {
    take: async () => watch,
    revision: async () => 5,
    newestRevision: () => Promise.reject(new Error('no leader')),
    pruned: async () => undefined,
    scan: async function* () {},
    follow: vi.fn(),
    unfollow: vi.fn(),
  };
  const call = vi.fn(async (name: string) => (name === 'coverage' ? { revision: cursorRevision, endedMs: 0 } : 0));
  const listeners = { catchingUp: vi.fn(), caughtUp: vi.fn(), wrote: vi.fn(), failed: vi.fn() };
  return { follower: new Follower({ feed, call, hasSharedRevisions: true, ...listeners }), watch, feed, call };
}

it.each([
  ['ends', { isWatching: false }],
  ['does not start', { revision: -1 }],
])('the archive is not caught up while its watch %s, and retries', async (_, broken) => {
  const { follower, watch } = following();
  Object.assign(watch, broken);
  void follower.advance();
  await vi.advanceTimersByTimeAsync(12_000);
  expect([follower.isFollowing, follower.failure?.message]).toEqual([false, expect.stringContaining('watch')]);
  Object.assign(watch, { isWatching: true, revision: 5 });
  await vi.advanceTimersByTimeAsync(2_100);
  expect([follower.isFollowing, follower.failure]).toEqual([true, undefined]);
});

it('a watch that does not deliver a stored run is replaced', async () => {
  const { follower, watch, feed } = following();
  await follower.advance();
  feed.follow.mockImplementation(() => (watch.revision = 6));
  const synced = follower.sync(6);
  await vi.advanceTimersByTimeAsync(5_100);
  expect([await synced, feed.follow.mock.calls.length]).toEqual([true, 2]);
});

it('the archive is not in sync if the newest run cannot be read', async () => {
  const { follower } = following();
  await follower.advance();
  expect(await follower.sync()).toBe(false);
});

it('an archive that is ahead of its store reads the store from the start', async () => {
  const { follower, call } = following(900);
  await follower.advance();
  expect(call).toHaveBeenCalledWith('setCoverage', { revision: 0, endedMs: 0 });
  expect(call.mock.lastCall!.at(-1)).toMatchObject({ from: 0, to: 5 });
});
