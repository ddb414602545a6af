import { postgres } from 'orrery/sim';
import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

simulateServers('platformatic', {
  servers: {
    db: postgres({ init: 'create table notes (id serial primary key, body text)' }),
    app: { module: './node_modules/.bin/plt-db', args: ['start'] },
  },
  async client() {
    await call('http://app:3042/notes', { body: 'hello' });
    expect(await call('http://app:3042/notes')).toEqual([{ id: 1, body: 'hello' }]);
  },
});
