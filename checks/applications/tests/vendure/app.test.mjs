import { postgres } from 'orrery/sim';
import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

simulateServers('vendure', {
  servers: { db: postgres(), app: './server.cjs' },
  async client() {
    const url = 'http://app:3000/admin-api';
    const login = await fetch(url, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({
        query: 'mutation { login(username: "superadmin", password: "superadmin") { __typename } }',
      }),
    });
    const headers = { authorization: `Bearer ${login.headers.get('vendure-auth-token')}` };
    const ask = (query) => call(url, { query }, { headers });
    const translation = '{ languageCode: en, name: "Lamp", slug: "lamp", description: "" }';
    await ask(`mutation { createProduct(input: { translations: [${translation}] }) { id } }`);
    expect(await ask('{ product(slug: "lamp") { name } }')).toEqual({ data: { product: { name: 'Lamp' } } });
  },
});
