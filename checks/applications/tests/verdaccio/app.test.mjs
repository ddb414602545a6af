import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

simulateServers('verdaccio', {
  servers: { app: { module: './node_modules/.bin/verdaccio', args: ['--listen', '0.0.0.0:4873'] } },
  async client() {
    const user = { name: 'ada', password: 'correct horse' };
    const { token } = await call('http://app:4873/-/user/org.couchdb.user:ada', user, { method: 'PUT' });
    const headers = { authorization: `Bearer ${token}` };
    expect(await call('http://app:4873/-/whoami', undefined, { headers })).toEqual({ username: 'ada' });
  },
});
