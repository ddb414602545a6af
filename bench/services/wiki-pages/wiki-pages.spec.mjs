import assert from 'node:assert/strict';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, cleo, concurrently, serversFor } from '../testing.mjs';

simulateServers('wiki-pages', {
  servers: serversFor(import.meta.url, { replicas: 2 }),
  seeds: 40,
  async client() {
    for (const slug of ['guides', 'handbook', 'onboarding']) await ann.ok('POST', '/pages', { slug });

    const moves = await concurrently(
      () => ann.send('PUT', '/pages/guides/parent', { parent: 'handbook' }),
      () => bob.send('PUT', '/pages/handbook/parent', { parent: 'onboarding' }),
      () => cleo.send('PUT', '/pages/onboarding/parent', { parent: 'guides' }),
    );
    for (const { status } of moves) assert([200, 409].includes(status), `A move returned ${status}`);

    const sidebar = await ann.ok('GET', '/sidebar');
    assert(sidebar.length === 3, 'BUG: pages are missing from the sidebar');
  },
});
