import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { observedOnce } from 'orrery/props';
import type { Monitor } from 'orrery/sim';
import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';

const BUG = 'none'; // Try 'no-fencing' or 'no-deduplication'.
const PEERS = 'n1=n1:7100,n2=n2:7100,n3=n3:7100';
const server = { module: './server.js', env: { BUG, PEERS, PLAINTEXT: 'true', HTTP_HOST: '0.0.0.0' } };
const order = fc.record({ atMs: fc.nat(8000), count: fc.integer({ min: 1, max: 9 }) });

/** Repeats a request, on one node after another, until it has a result. */
async function call(method: string, path: string): Promise<unknown> {
  for (let attempt = 0; ; attempt++) {
    const body = await fetch(`http://n${(attempt % 3) + 1}:3000${path}`, { method, signal: AbortSignal.timeout(2000) })
      .then((response) => (response.ok ? response.json() : null))
      .catch(() => null);
    if (body !== null) return body;
    await sleep(500);
  }
}

async function buy(id: string, count: number): Promise<number[]> {
  await call('PUT', `/orders/${id}/${count}`);
  const seats = (await call('GET', `/orders/${id}`)) as number[];
  expect(seats).toHaveLength(count);
  return seats;
}

/** Once a leader has taken over, no earlier leader assigns seats. */
function noSplitBrain(): Monitor {
  let newest = 0;
  return {
    watches: ['took-over', 'assigned'],
    observe({ observation }) {
      const token = Number(observation['token']);
      newest = Math.max(newest, token);
      return token < newest
        ? `the leader with token ${token} assigned seats after token ${newest} was issued`
        : undefined;
    },
  };
}

simulateServers('every order gets its own seats', {
  servers: { n1: server, n2: server, n3: server },
  workload: fc.array(order, { minLength: 4, maxLength: 12, size: 'max' }),
  faults: {},
  faultMs: 8000,
  healMs: 15_000,
  seeds: 3,
  properties: { always: { noSplitBrain, idempotent: observedOnce('ordered', 'id') } },
  async client(orders) {
    const purchases: Promise<number[]>[] = [];
    for await (const { count } of orders) purchases.push(buy(`o${purchases.length}`, count));
    const seats = (await Promise.all(purchases)).flat();
    expect(seats).toEqual([...new Set(seats)]);
  },
});
