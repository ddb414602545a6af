import { postgres } from 'orrery/sim';
import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';

simulateServers('the last item is sold once', {
  servers: {
    db: postgres({ init: 'CREATE TABLE items AS SELECT 1 AS stock' }),
    shop: { module: './server.js', replicas: 2 },
  },
  async client() {
    const order = async () => (await fetch('http://shop:3000/orders', { method: 'POST' })).status;
    expect(await Promise.all([order(), order()])).toContain(409);
  },
});
