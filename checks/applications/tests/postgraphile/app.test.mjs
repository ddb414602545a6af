import { postgres } from 'orrery/sim';
import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

simulateServers('postgraphile', {
  servers: {
    db: postgres({ init: 'create table notes (id serial primary key, body text)' }),
    app: {
      module: './node_modules/postgraphile/cli.js',
      args: ['-c', 'postgres://postgres@db/postgres', '-n', '0.0.0.0'],
    },
  },
  async client() {
    const ask = (query) => call('http://app:5000/graphql', { query });
    await ask('mutation { createNote(input: { note: { body: "hello" } }) { note { id } } }');
    expect(await ask('{ noteById(id: 1) { body } }')).toEqual({ data: { noteById: { body: 'hello' } } });
  },
});
