import { simulateServers } from 'orrery/vitest';
import { expect } from 'vitest';

const env = {
  PEERS: 'seats-1=seats-1:7100,seats-2=seats-2:7100,seats-3=seats-3:7100',
  FOUNDERS: 'seats-1,seats-2,seats-3',
  PLAINTEXT: 'true',
  HTTP_HOST: '0.0.0.0',
};

/** Repeats a request, on any replica and with the same key, until it has an outcome. */
async function call(method: string, path: string): Promise<unknown> {
  const headers = { 'idempotency-key': crypto.randomUUID(), connection: 'close' };
  for (;;) {
    const options = { method, headers, signal: AbortSignal.timeout(3000) };
    const body = await fetch(`http://seats:3000${path}`, options)
      .then((response) => (response.status === 503 ? undefined : response.json()))
      .catch(() => undefined);
    if (body !== undefined) return body;
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
}

simulateServers('each seat is booked once, and stays booked', {
  servers: { seats: { module: './server.js', replicas: 3, env } },
  faults: {},
  faultMs: 6000,
  healMs: 30_000,
  seeds: 3,
  async client() {
    const users = ['ann', 'bob', 'eve'];
    const winners = new Map<string, string | undefined>();
    for (const seat of ['a1', 'a2', 'a3', 'a4']) {
      const results = await Promise.all(users.map((user) => call('PUT', `/seats/${seat}/${user}`)));
      expect(results.toSorted()).toEqual(['booked', 'taken', 'taken']);
      winners.set(seat, users[results.indexOf('booked')]);
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
    for (const [seat, user] of winners) expect(await call('GET', `/seats/${seat}`)).toBe(user);
  },
});
