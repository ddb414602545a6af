import { nodeProcess, postgres } from 'orrery/sim';
import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';
import { call } from './call.mjs';

const env = { DATABASE_URL: 'postgres://postgres@db/postgres' };
const table = `create table "User" (id text primary key, email text unique not null, name text,
  "createdAt" timestamp not null default now(), "updatedAt" timestamp not null)`;

simulateServers('prisma', {
  servers: {
    db: postgres({ init: [table, nodeProcess(new URL('./prisma/seed.ts', import.meta.url), { env })] }),
    app: { module: './src/index.ts', env },
  },
  async client() {
    const users = await call('http://app:8080/users');
    expect(new Set(users.map(({ name }) => name))).toEqual(new Set(['Alice', 'Bob']));
  },
});
