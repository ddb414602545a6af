import assert from 'node:assert/strict';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, cleo, concurrently, serversFor } from '../testing.mjs';

simulateServers('price-lists', {
  servers: serversFor(import.meta.url, { replicas: 2 }),
  seeds: 40,
  async client() {
    await ann.ok('PUT', '/products/lamp/price', { cents: 4500 });

    await concurrently(
      () => ann.ok('PUT', '/products/lamp/price', { cents: 5000 }),
      () => bob.ok('POST', '/products/lamp/markdowns', { percent: 20 }),
    );

    const product = await cleo.ok('GET', '/products/lamp');
    const quote = await cleo.ok('GET', '/products/lamp/quote');
    assert(quote.cents === product.cents, 'BUG: the quoted price differs from the catalogue price');
  },
});
