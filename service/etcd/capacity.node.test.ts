import { randomBytes } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { embeddedNode, fillStore } from '../../tasks/embedded/embedded-node.fixture.js';
import { hasPrograms, startEtcd } from './etcd-cluster.fixture.js';

const WAIT = { timeout: 90_000, interval: 300 };
const QUOTA_BYTES = 16_000_000;
const INPUT = 'x'.repeat(100_000);

async function nodeOnEtcd(quotaBytes: number, fields: object = {}) {
  // As the manual says, a small quota needs small compaction batches. One default batch would copy the whole store.
  const flags = [`--quota-backend-bytes=${quotaBytes}`, '--experimental-compaction-batch-limit=8'];
  const { endpoints, members, close } = await startEtcd({ flags });
  onTestFinished(close);
  const node = embeddedNode({ coordinator: 'etcd', etcd: { endpoints }, ...fields });
  const whileCompacting = async (action: () => Promise<unknown>): Promise<void> => {
    const timer = setInterval(() => void members[0]!.compact(), 500);
    await action().finally(() => clearInterval(timer));
  };
  const grantLease = async (): Promise<unknown> =>
    (await fetch(`http://${members[0]!.endpoint}/v3/lease/grant`, { method: 'POST', body: '{"TTL":5}' })).json();
  return { ...node, whileCompacting, grantLease };
}

describe.skipIf(!hasPrograms('the capacity of etcd', 'etcd'))('a node on etcd', { timeout: 180_000 }, () => {
  it('refuses runs at half of the quota, and drains them although their results exceed the rest', async () => {
    const { scheduler, logged, whileCompacting, grantLease } = await nodeOnEtcd(QUOTA_BYTES);
    let calls = 0;
    const task = scheduler.handle('repeat', (input: string) => `${calls++}${input.repeat(3)}`);
    await scheduler.start();
    await task.pause();
    const runs = await fillStore(() => task.submit(INPUT), 200);
    expect(runs.length * INPUT.length).toBeGreaterThan(0.2 * QUOTA_BYTES);
    expect(runs.length * INPUT.length).toBeLessThan(0.6 * QUOTA_BYTES);
    await task.resume();
    await expect.poll(() => logged, WAIT).toContain('etcd-writes-paused');
    await whileCompacting(async () => {
      for (const run of runs) await expect.poll(() => run.state(), WAIT).toBe('SUCCEEDED');
      expect(calls).toBe(runs.length);
      await vi.waitFor(() => task.submit(INPUT), WAIT);
    });
    // etcd 3.4 still accepts nested transactions when its file exceeds the quota, but no leases.
    expect(await grantLease()).toMatchObject({ TTL: '5' });
  });

  it('refuses runs at maxStateBytes, and accepts them again after cancellations and a compaction', async () => {
    const coordinatorOptions = { store: { maxStateBytes: 2_000_000 } };
    const { scheduler, whileCompacting } = await nodeOnEtcd(QUOTA_BYTES, { coordinatorOptions });
    const task = scheduler.handle('later', (input: string) => input.length);
    await scheduler.start();
    const runs = await fillStore(() => task.submit(INPUT, { delayMs: 3_600_000 }), 1);
    expect(runs.length).toBeLessThan(30);
    await Promise.all(runs.map((run) => run.cancel()));
    await whileCompacting(() => vi.waitFor(() => task.submit(INPUT), WAIT));
  });

  it('carries the largest inputs and results concurrently, and works without a known quota', async () => {
    const { scheduler, logged } = await nodeOnEtcd(-1);
    const task = scheduler.handle('echo', (input: unknown) => input);
    await scheduler.start();
    await task.pause();
    const kinds = ['漢'.repeat(449_900), randomBytes(899_800), { text: '한'.repeat(449_900) }];
    const inputs = Array.from({ length: 2 }, () => kinds).flat();
    const runs = await Promise.all(inputs.map((input) => task.submit(input)));
    const results = Promise.all(runs.map((run) => run.result()));
    await task.resume();
    expect((await results).map((result, at) => isDeepStrictEqual(result, inputs[at]))).not.toContain(false);
    expect(logged).toContain('etcd-capacity-unknown');
  });
});
