import { setTimeout as sleep } from 'node:timers/promises';
import { observe } from '../../sim/process/observe.js';

async function deposit(): Promise<void> {
  await sleep(Math.random() * 2_000);
  const { ok } = await fetch('http://api/deposits', { method: 'POST', signal: AbortSignal.timeout(4_000) });
  if (ok) observe({ type: 'confirmed' });
}

await Promise.allSettled(Array.from({ length: 6 }, deposit));
