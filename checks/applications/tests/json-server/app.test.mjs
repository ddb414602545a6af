import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

simulateServers('json-server', {
  servers: { app: { module: './node_modules/.bin/json-server', args: ['--host', '0.0.0.0', 'db.json'] } },
  async client() {
    await call('http://app:3000/posts', { title: 'second' });
    expect(await call('http://app:3000/posts')).toEqual([
      { id: 1, title: 'first' },
      { id: 2, title: 'second' },
    ]);
  },
});
