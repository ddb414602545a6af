import { postgres } from 'orrery/sim';
import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

const args = ['--appId', 'app', '--masterKey', 'key', '--databaseURI', 'postgres://postgres@db/postgres'];

simulateServers('parse-server', {
  servers: { db: postgres(), app: { module: './node_modules/.bin/parse-server', args } },
  async client() {
    const headers = { 'x-parse-application-id': 'app' };
    const user = { username: 'ada', password: 'correct horse' };
    const { objectId } = await call('http://app:1337/parse/users', user, { headers });
    expect(await call('http://app:1337/parse/login', user, { headers })).toMatchObject({ objectId });
  },
});
