import { redis } from 'orrery/sim';
import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

simulateServers('adonis', {
  servers: {
    cache: redis(),
    app: { module: './server.ts', env: { REDIS_HOST: 'cache', NODE_OPTIONS: '-r @adonisjs/assembler/build/register' } },
  },
  async client() {
    await call('http://app:3333/visits', {});
    expect(await call('http://app:3333/visits', {})).toEqual({ visits: 2 });
  },
});
