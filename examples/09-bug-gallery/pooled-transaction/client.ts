import assert from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { pool } from '../postgres.js';
import { call, retry } from '../requests.js';

async function transferAndAudit(): Promise<void> {
  await sleep(Math.random() * 50);
  await retry(() => call('POST', 'http://app/transfers'));
  const { rows } = await retry(() => pool.query('SELECT sum(balance)::int FROM accounts'));
  assert.ok(rows[0].sum === 200, `the balances add up to ${rows[0].sum} instead of 200`);
}

await Promise.all([transferAndAudit(), transferAndAudit()]);
process.exit();
