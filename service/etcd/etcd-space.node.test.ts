import { expect, onTestFinished, test } from 'vitest';
import { EtcdSpace } from './etcd-space.js';

test('a write keeps counting while etcd does not report its size', async () => {
  let size: number | undefined = 0;
  let reads = 0;
  const source = { bytesInUse: async () => (reads++, size), quotaBytes: async () => 100_000 };
  const space = new EtcdSpace(source, undefined, () => undefined);
  onTestFinished(() => space.close());
  await space.start();
  size = undefined;
  const then = [{ kind: 'put', key: 'k', value: 'x'.repeat(90_000) }] as const;
  const admit = (requestId: string) => space.admit({ kind: 'txn', requestId, compare: [], then, else: [] });
  expect(admit('first')).toBe(true);
  space.ended('first');
  await expect.poll(() => reads).toBeGreaterThan(5);
  expect(admit('second')).toBe(false);
  size = 10;
  await expect.poll(() => space.usage?.bytes).toBe(10);
});

test('a write waits if it would itself pass the pause level', async () => {
  const source = { bytesInUse: async () => 80_000, quotaBytes: async () => 100_000 };
  const space = new EtcdSpace(source, undefined, () => undefined);
  onTestFinished(() => space.close());
  await space.start();
  const admit = (bytes: number) => {
    const then = [{ kind: 'put', key: 'k', value: 'x'.repeat(bytes) }] as const;
    return space.admit({ kind: 'txn', requestId: `${bytes}`, compare: [], then, else: [] });
  };
  expect([admit(30_000), admit(3_000)]).toEqual([false, true]);
});
