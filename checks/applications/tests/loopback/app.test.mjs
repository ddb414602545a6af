import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

simulateServers('loopback', {
  servers: { app: { module: './dist/index.js', env: { HOST: '0.0.0.0' } } },
  async client() {
    const { id } = await call('http://app:3000/todos', { title: 'hello' });
    expect(await call(`http://app:3000/todos/${id}`)).toEqual({ id: 5, title: 'hello' });
  },
});
