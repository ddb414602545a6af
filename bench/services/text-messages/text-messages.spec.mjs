import assert from 'node:assert/strict';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, concurrently, serversFor } from '../testing.mjs';

simulateServers('text-messages', {
  servers: serversFor(import.meta.url, { withRedis: true }),
  seeds: 40,
  async client() {
    async function notify(user, to) {
      const { status } = await user.send('POST', '/senders/acme/messages', { to, text: 'Your table is ready.' });
      assert(status !== 429, 'BUG: a sender that is within its limit was refused');
      assert.equal(status, 200);
    }

    // The limit is five per second, so these four messages fit however they are timed.
    await notify(ann, '555-0100');
    await concurrently(
      () => notify(ann, '555-0101'),
      () => notify(bob, '555-0102'),
    );
    await notify(ann, '555-0103');
  },
});
