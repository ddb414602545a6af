import { beforeEach, expect, it, vi } from 'vitest';
import { ScriptedNode } from '../../backup/scripted-node.fixture.js';
import { changesPart } from './change-feed.js';

beforeEach(() => void vi.useFakeTimers());

function member() {
  const node = new ScriptedNode();
  const status: { outage?: string } = {};
  const { route } = changesPart(() => ({ node, status: () => ({ ...status }) }));
  const subscribe = async () => route.respond({ query: new URLSearchParams(), named: {}, body: '', headers: {} });
  return { node, status, subscribe };
}

/** The types of the changes that wait in a stream, or the reason for `ended`. */
function read(stream): string[] {
  const changes = Array.from({ length: stream.readableLength }, () => stream.read());
  return changes.map(({ type, reason }) => reason ?? type);
}

it('a stream ends if its watch does, and the next one gets a new watch', async () => {
  const { node, subscribe } = member();
  for (const watches of [1, 2]) {
    const { stream } = await subscribe();
    node.notify('watch-started');
    await vi.advanceTimersByTimeAsync(15_000);
    node.notify('watch-ended');
    await vi.advanceTimersByTimeAsync(1_000);
    expect([read(stream), node.watchCount]).toEqual([
      ['ready', 'heartbeat', expect.stringContaining('cannot watch')],
      watches,
    ]);
  }
});

it('a stream whose watch does not start ends without `ready`', async () => {
  const { stream } = await member().subscribe();
  await vi.advanceTimersByTimeAsync(20_000);
  expect(read(stream)).toEqual([expect.stringContaining('did not respond')]);
});

it('an outage ends a stream, refuses new ones, and closes one that nobody reads', async () => {
  const { node, status, subscribe } = member();
  const { stream } = await subscribe();
  node.notify('watch-started');
  status.outage = 'no majority';
  await vi.advanceTimersByTimeAsync(1_000);
  expect([stream.readableLength, stream.destroyed, (await subscribe()).status]).toEqual([2, false, 503]);
  await vi.advanceTimersByTimeAsync(10_000);
  expect([stream.destroyed, node.isWatched]).toEqual([true, false]);
});

it('the watch ends with its last subscriber', async () => {
  const { node, subscribe } = member();
  (await subscribe()).stream.destroy();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(node.isWatched).toBe(false);
});
