import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, concurrently, serversFor } from '../testing.mjs';

simulateServers('support-tickets', {
  servers: serversFor(import.meta.url),
  seeds: 40,
  async client() {
    const ticket = await bob.ok('POST', '/tickets', { subject: 'The printer is offline' });
    const path = `/tickets/${ticket.id}/attachments`;

    const [cleanup, attach] = await concurrently(
      () => ann.ok('POST', '/cleanups'),
      () => bob.send('POST', path, { file: 'screenshot.png' }),
    );
    if (attach.status === 410) return;
    assert.equal(attach.status, 200);

    while (!(await ann.ok('GET', `/cleanups/${cleanup.id}`)).done) await sleep(500);
    const attachments = await bob.ok('GET', path);
    assert(attachments.length === 1, 'BUG: an accepted attachment is missing from its ticket');
  },
});
