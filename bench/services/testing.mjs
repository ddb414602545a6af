// Server definitions and an HTTP client that all tests share.
import { setTimeout as sleep } from 'node:timers/promises';
import { postgres, redis } from 'orrery/sim';

/** Returns the servers for the test at `testUrl`. The remaining options apply to the service. */
export function serversFor(testUrl, { withRedis = false, ...options } = {}) {
  const env = { DATABASE_URL: 'postgres://postgres@db/postgres', FIXED: process.env.FIXED ?? '0' };
  if (withRedis) env.REDIS_URL = 'redis://redis';
  return {
    db: postgres({ init: [new URL('./platform.sql', import.meta.url), new URL('./schema.sql', testUrl)] }),
    ...(withRedis && { redis: redis() }),
    api: { module: new URL('./server.mjs', testUrl), env, ...options },
  };
}

function clientFor(name) {
  /** Returns the status and body of the response. */
  async function send(method, path, body, signal) {
    const headers = { 'content-type': 'application/json', 'x-api-key': `key-${name}` };
    const response = await fetch(`http://api:3000${path}`, { method, headers, body: JSON.stringify(body), signal });
    return { status: response.status, body: await response.json() };
  }

  /** Returns the body of the response. Throws unless the status is 200. */
  async function ok(method, path, body, signal) {
    const response = await send(method, path, body, signal);
    if (response.status !== 200) throw new Error(`${method} ${path} returned ${response.status}`);
    return response.body;
  }

  /** Repeats an idempotent request until it succeeds. */
  async function retry(method, path, body) {
    for (let attempt = 1; ; attempt++) {
      try {
        return await ok(method, path, body, AbortSignal.timeout(10_000));
      } catch (error) {
        if (attempt === 100) throw error;
        await sleep(500);
      }
    }
  }

  return { send, ok, retry };
}

export const [ann, bob, cleo] = ['ann', 'bob', 'cleo'].map(clientFor);

export const concurrently = (...requests) => Promise.all(requests.map((request) => request()));
