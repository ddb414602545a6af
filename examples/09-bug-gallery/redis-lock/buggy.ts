import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { observe } from 'orrery/process';
import { redis } from '../redis.js';

const IF_HELD = "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return false end";

async function issueInvoice(): Promise<void> {
  const token = randomUUID();
  while ((await redis.set('lock', token, 'PX', 300, 'NX')) === null) await sleep(50);
  const number = Number(await redis.get('invoice')) + 1;
  await sleep(50); // Renders the invoice.
  // Bug: the lock may have expired, and another worker may have taken the same number.
  await redis.set('invoice', number);
  observe({ type: 'effect', what: `invoice ${number} was issued` });
  await redis.eval(`${IF_HELD} return redis.call('DEL', KEYS[1])`, 1, 'lock', token);
}

await issueInvoice().catch(console.error);
