import assert from 'node:assert';
import { pool, transaction } from '../postgres.js';
import { retry } from '../requests.js';

async function deposit(id: number): Promise<void> {
  await transaction(async (client) => {
    await client.query('INSERT INTO deposits (reference) VALUES ($1)', [id]);
    await client.query("UPDATE accounts SET balance = balance + 10 WHERE id = 'ann'");
  });
}

// Bug: if the connection is lost during COMMIT, the transaction may have committed.
await retry(() => deposit(1));

const { rows } = await retry(() => pool.query("SELECT balance FROM accounts WHERE id = 'ann'"));
assert.ok(rows[0].balance === 110, `a deposit of 10 added ${rows[0].balance - 100}`);
process.exit();
