// Two Express replicas make six deposits in PostgreSQL, under all default faults.
import type { Monitor } from '../../sim/properties/property.js';
import { nodeProcess, postgres, scenario } from '../../sim/user-index.js';

const init = `
  create table accounts (id int primary key, balance int);
  create table deposits (id uuid primary key default gen_random_uuid(), at timestamptz default now());
  insert into accounts values (1, 0);`;

function depositsAreKept(): Monitor {
  let confirmed = 0;
  return {
    watches: ['confirmed'],
    observe: () => void confirmed++,
    end({ query }) {
      const [{ balance, count }] = query!('db', 'select balance, (select count(*) from deposits) from accounts');
      if (balance === count && count >= confirmed) return undefined;
      return `${confirmed} deposits were confirmed and ${count} stored, and the balance is ${balance}`;
    },
  };
}

export const bank = scenario({
  name: 'bank',
  programs: {
    db: () => [postgres({ init })],
    api: () => [nodeProcess(new URL('./server.js', import.meta.url))],
    client: () => [nodeProcess(new URL('./client.js', import.meta.url))],
  },
  setup: () => ({
    nodes: [
      { id: 'db' },
      ...['api-1', 'api-2'].map((id) => ({ id, program: 'api', hostName: 'api' })),
      { id: 'client', role: 'client' },
    ],
  }),
  faults: {},
  properties: { always: { depositsAreKept } },
});
