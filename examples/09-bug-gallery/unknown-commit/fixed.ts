import assert from 'node:assert';
import { pool, transaction } from '../postgres.js';
import { retry } from '../requests.js';

async function deposit(id: number): Promise<void> {
  await transaction(async (client) => {
    // Fix: the caller chooses the primary key, so a retry can tell that the deposit was made.
    const { rowCount } = await client.query('INSERT INTO deposits VALUES ($1, $1) ON CONFLICT DO NOTHING', [id]);
    if (rowCount === 0) return;
    await client.query("UPDATE accounts SET balance = balance + 10 WHERE id = 'ann'");
  });
}

await retry(() => deposit(1));

const { rows } = await retry(() => pool.query("SELECT balance FROM accounts WHERE id = 'ann'"));
assert.ok(rows[0].balance === 110, `a deposit of 10 added ${rows[0].balance - 100}`);
process.exit();
