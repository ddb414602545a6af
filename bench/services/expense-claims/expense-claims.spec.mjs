import assert from 'node:assert/strict';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, cleo, concurrently, serversFor } from '../testing.mjs';

simulateServers('expense-claims', {
  servers: serversFor(import.meta.url),
  faults: {},
  seeds: 40,
  async client() {
    const before = await cleo.retry('GET', '/payout');

    await concurrently(
      () => ann.retry('PUT', '/claims/conference', { amounts: [12_000, 3000] }),
      () => bob.retry('PUT', '/claims/lunch', { amounts: [2500] }),
    );

    const after = await cleo.retry('GET', '/payout');
    assert(after.cents - before.cents === 17_500, 'BUG: the payout does not match the accepted claims');
  },
});
