import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { transaction } from '../postgres.js';

async function transfer(from: string, to: string): Promise<void> {
  await transaction(async (client) => {
    // Bug: a transfer in the other direction locks the same rows in the opposite order.
    await client.query('UPDATE accounts SET balance = balance - 10 WHERE id = $1', [from]);
    await client.query('UPDATE accounts SET balance = balance + 10 WHERE id = $1', [to]);
  });
}

await sleep(Math.random() * 20);
try {
  await (hostname() === 'teller1' ? transfer('ann', 'bob') : transfer('bob', 'ann'));
} catch (error) {
  // A transfer may fail in an outage, but not in a deadlock.
  if ((error as { code?: string }).code === '40P01') throw error;
}
process.exit();
