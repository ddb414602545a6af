import { expect, it } from 'vitest';
import { readInput } from '../../scheduler/store/index.js';
import { InputReads } from './input-reads.js';

/** Reads 200 inputs twice each. */
async function burstOf(bytes: number): Promise<{ readonly sent: number; readonly peak: number }> {
  const found = { key: 'k', value: 'x'.repeat(bytes), createRevision: 1, modRevision: 1, version: 1, leaseId: '' };
  let [sent, inFlight, peak] = [0, 0, 0];
  const reads = new InputReads(async () => {
    sent++;
    peak = Math.max(peak, ++inFlight);
    await Promise.resolve();
    inFlight--;
    return { revision: 1, results: [{ kind: 'get', found }], counts: [1] };
  });
  await Promise.all(Array.from({ length: 400 }, (_, n) => reads.read([readInput(`run-${n % 200}`)])));
  return { sent, peak };
}

it('reads few large inputs at a time, and shares only the reads that have not been sent', async () => {
  expect(await burstOf(900_000)).toEqual({ sent: 204, peak: 5 });
});

it('reads many small inputs at a time', async () => {
  expect((await burstOf(20_000)).peak).toBeGreaterThan(50);
});
