import assert from 'node:assert/strict';
import { simulateServers } from 'orrery/vitest';
import { ann, bob, concurrently, serversFor } from '../testing.mjs';

simulateServers('photo-albums', {
  servers: serversFor(import.meta.url, { replicas: 2 }),
  seeds: 40,
  async client() {
    await ann.ok('POST', '/photos', { name: 'beach.jpg', album: 'holiday' });
    await bob.ok('POST', '/photos', { name: 'sunset.jpg', album: 'holiday' });

    await concurrently(
      () => ann.ok('DELETE', '/photos/beach.jpg'),
      () => bob.ok('PATCH', '/photos/sunset.jpg', { album: 'favourites' }),
    );

    const albums = await ann.ok('GET', '/albums');
    assert(!albums.some(({ photos }) => photos === 0), 'BUG: the library lists an empty album');
  },
});
