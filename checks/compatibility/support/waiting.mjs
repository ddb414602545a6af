// No check waits for a fixed time. It waits until a condition holds, and fails after a generous timeout.
import { once } from 'node:events';
import { createServer } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';

export const TIMEOUT_MS = 1000 * Number(process.env.COMPAT_TIMEOUT_S ?? 180);

/** An error that ends `until` immediately. */
export const final = (message) => Object.assign(new Error(message), { isFinal: true });

/** Polls until the result is truthy, and returns it. An error counts as "not yet", unless it is `final`. */
export async function until(what, poll) {
  const endMs = performance.now() + TIMEOUT_MS;
  for (let pauseMs = 20; ; pauseMs = Math.min(2 * pauseMs, 500)) {
    let lastError = '';
    try {
      const result = await poll();
      if (result) return result;
    } catch (error) {
      if (error.isFinal) throw error;
      lastError = `: ${error.message}`;
    }
    if (performance.now() > endMs) throw new Error(`timed out waiting for ${what}${lastError}`);
    await wait(pauseMs);
  }
}

/** Rejects if the promise has not settled within the timeout. */
export const inTime = (what, promise) =>
  new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(final(`timed out waiting for ${what}`)), TIMEOUT_MS);
    promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });

export async function freePorts(count) {
  const probes = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(probes.map((probe) => once(probe, 'listening')));
  const ports = probes.map((probe) => probe.address().port);
  await Promise.all(probes.map((probe) => new Promise((done) => probe.close(done))));
  return ports;
}
