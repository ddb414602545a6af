import { postgres } from 'orrery/sim';
import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

const env = { DATABASE_CLIENT: 'postgres', DATABASE_HOST: 'db', STRAPI_TELEMETRY_DISABLED: true };

simulateServers('strapi', {
  servers: {
    db: postgres({ user: 'strapi', database: 'strapi' }),
    app: { module: './node_modules/.bin/strapi', args: ['start'], env },
  },
  async client() {
    const user = { username: 'ada', email: 'ada@example.com', password: 'correct horse' };
    const { jwt } = await call('http://app:1337/api/auth/local/register', user);
    const headers = { authorization: `Bearer ${jwt}` };
    expect(await call('http://app:1337/api/users/me', undefined, { headers })).toMatchObject({ username: 'ada' });
  },
});
