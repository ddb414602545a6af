import assert from 'node:assert/strict';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, concurrently, serversFor } from '../testing.mjs';

simulateServers('taxi-rides', {
  servers: serversFor(import.meta.url, { withRedis: true, replicas: 2 }),
  seeds: 40,
  async client() {
    const { id } = await ann.ok('POST', '/rides', { pickup: 'Central Station' });

    const start = performance.now();
    const [{ driver }, acceptedAfterMs] = await concurrently(
      () => ann.ok('GET', `/rides/${id}/driver`),
      () => bob.ok('POST', `/rides/${id}/accept`).then(() => performance.now() - start),
    );

    // The long poll may correctly time out if the driver's request was very slow.
    if (acceptedAfterMs > 10_000) return;
    assert(driver === 'bob', 'BUG: the passenger got no driver for an accepted ride');
  },
});
