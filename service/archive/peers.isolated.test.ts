import { beforeEach, expect, it, vi } from 'vitest';
import { Peers } from './peers.js';

beforeEach(() => void vi.useFakeTimers());

/** Members a and b. Messages to any other member are lost. */
function members() {
  const receivers = new Map<string, (id: number, message: object) => void>();
  return ['a', 'b'].map((node) => {
    const peers = new Peers([]);
    const ask = (_actor: string, message) =>
      queueMicrotask(() => receivers.get(message.to)?.(0, { ...message, from: node }));
    peers.start({ node, connect: (receive) => (receivers.set(node, receive), { ask, close: () => undefined }) });
    peers.serve('broken', () => Promise.reject(new Error('disk full')));
    return peers;
  });
}

it.each([
  ['a', 'broken', 'disk full'],
  ['b', 'broken', 'b: disk full'],
  ['b', 'newer', 'does not support the request newer'],
  ['c', 'broken', 'c did not respond'],
])('a request to %s for %s rejects', async (member, name, message) => {
  const rejected = expect(members()[0]!.ask(member, name, null)).rejects.toThrow(message);
  await vi.advanceTimersByTimeAsync(10_000);
  await rejected;
});

it('closing rejects the requests in flight and later ones, and leaves no timer', async () => {
  const [peers] = members();
  const inFlight = peers!.ask('c', 'any', null);
  peers!.close();
  await expect(inFlight).rejects.toThrow('before this node stopped');
  await expect(peers!.ask('b', 'any', null)).rejects.toThrow('not running');
  expect(vi.getTimerCount()).toBe(0);
});
