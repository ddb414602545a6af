import assert from 'node:assert/strict';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, concurrently, serversFor } from '../testing.mjs';

simulateServers('sales-reports', {
  servers: serversFor(import.meta.url, { withRedis: true }),
  seeds: 40,
  async client() {
    const { id } = await ann.ok('POST', '/reports', { region: 'north' });

    const [report] = await concurrently(
      () => bob.send('GET', `/reports/${id}`),
      () => ann.ok('POST', `/reports/${id}/start`),
    );

    assert(report.status !== 404, 'BUG: an existing report was not found');
    assert.equal(report.status, 200);
  },
});
