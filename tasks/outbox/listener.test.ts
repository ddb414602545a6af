import { EventEmitter } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { Listener } from './listener.js';

function pooledClient() {
  return Object.assign(new EventEmitter(), { query: vi.fn(async () => undefined), release: vi.fn() });
}

function listenerOf(max = 10) {
  const [first, second] = [pooledClient(), pooledClient()];
  const unused = [first, second];
  const connect = vi.fn(async () => unused.shift()!);
  const wake = vi.fn();
  const listener = new Listener({ options: { max }, connect }, wake);
  const poll = async (): Promise<void> => {
    listener.connect();
    await setImmediate();
  };
  return { listener, poll, connect, wake, first, second };
}

test('a connection that arrives after close is destroyed, so that the pool can end', async () => {
  const { listener, first } = listenerOf();
  listener.connect();
  listener.close();
  await setImmediate();
  expect(first.release.mock.calls).toEqual([[true]]);
  expect(first.query).not.toHaveBeenCalled();
});

test('a refused connection is tried again at the next poll, which wakes the relay', async () => {
  const { poll, connect, wake } = listenerOf();
  connect.mockRejectedValueOnce(new Error('too many clients'));
  await poll();
  expect(wake).not.toHaveBeenCalled();
  await poll();
  expect(wake).toHaveBeenCalledOnce();
});

test('a connection on which LISTEN fails is destroyed and replaced', async () => {
  const { poll, first, second } = listenerOf();
  first.query.mockRejectedValueOnce(new Error('cannot execute LISTEN during recovery'));
  await poll();
  await poll();
  expect(first.release.mock.calls).toEqual([[true]]);
  expect(second.query).toHaveBeenCalledWith('LISTEN orrery_outbox');
});

test('a late error of a lost connection leaves its replacement open until close', async () => {
  const { listener, poll, first, second } = listenerOf();
  await poll();
  first.emit('error', new Error('terminating connection'));
  await poll();
  first.emit('error', new Error('Connection terminated unexpectedly'));
  expect([first.release.mock.calls, second.release.mock.calls]).toEqual([[[true]], []]);
  listener.close();
  expect(second.release.mock.calls).toEqual([[true]]);
});

test.each([
  [1, 0],
  [2, 1],
])('from a pool of %i, repeated polls take %i connections', async (max, taken) => {
  const { poll, connect } = listenerOf(max);
  await Promise.all([poll(), poll()]);
  await poll();
  expect(connect).toHaveBeenCalledTimes(taken);
});
