import assert from 'node:assert/strict';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, concurrently, serversFor } from '../testing.mjs';

simulateServers('shopping-carts', {
  servers: serversFor(import.meta.url, { withRedis: true, replicas: 2 }),
  seeds: 40,
  async client() {
    await ann.ok('POST', '/carts/office/items', { sku: 'kettle' });

    await concurrently(
      () => ann.ok('POST', '/carts/office/items', { sku: 'mug' }),
      () => bob.ok('PUT', '/carts/office/coupon', { code: 'SPRING' }),
    );

    const cart = await ann.ok('GET', '/carts/office');
    assert(cart.items.length === 2, 'BUG: the cart has the wrong number of items');
    assert(cart.discountPercent === 10, 'BUG: an accepted coupon gives no discount');
  },
});
