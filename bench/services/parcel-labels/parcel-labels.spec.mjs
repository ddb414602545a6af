import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, concurrently, serversFor } from '../testing.mjs';

simulateServers('parcel-labels', {
  servers: serversFor(import.meta.url, { withRedis: true }),
  faults: {},
  seeds: 40,
  async client() {
    await ann.retry('PUT', '/parcels/books', { address: '1 Mill Lane' });
    await bob.retry('PUT', '/parcels/shoes', { address: '8 Harbour Road' });

    await concurrently(
      () => ann.retry('POST', '/parcels/books/dispatch'),
      () => bob.retry('POST', '/parcels/shoes/dispatch'),
    );

    // Once no parcel is waiting, the worker has 20 seconds to finish the last label.
    for (let idlePolls = 0; idlePolls <= 10;) {
      const { waiting, labels } = await ann.retry('GET', '/labels');
      if (labels.length === 2) return;
      if (waiting === 0) idlePolls++;
      await sleep(2000);
    }
    assert.fail('BUG: a dispatched parcel never got a label');
  },
});
