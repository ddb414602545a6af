import assert from 'node:assert/strict';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, concurrently, serversFor } from '../testing.mjs';

simulateServers('team-directory', {
  servers: serversFor(import.meta.url, { withRedis: true, replicas: 2 }),
  seeds: 40,
  async client() {
    const path = '/teams/design/members';
    await ann.ok('POST', path, { person: 'ann' });
    await ann.ok('GET', path);

    await concurrently(
      () => ann.ok('POST', path, { person: 'cleo' }),
      () => bob.ok('GET', path),
    );

    const people = await ann.ok('GET', path);
    assert(people.includes('cleo'), 'BUG: a new member is missing from the team');
  },
});
