import { performance, sleep } from '../../../runtime/node/real-time.js';

const POLL_MS = 5;

/** Resolves when `holds` returns true, or after `timeoutMs`. For startup and shutdown only, because it polls. */
export async function waitUntil(holds: () => boolean, timeoutMs: number): Promise<void> {
  const untilMs = performance.now() + timeoutMs;
  while (!holds() && performance.now() < untilMs) await sleep(POLL_MS);
}
