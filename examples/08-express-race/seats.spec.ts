import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';

simulateServers('a seat is sold once', {
  servers: { shop: './server.js' },
  async client() {
    const book = async () => (await fetch('http://shop:3000/seats/12A', { method: 'POST' })).status;
    const statuses = await Promise.all([book(), book()]);
    expect(statuses.sort()).toEqual([201, 409]);
  },
});
