// Expense claims. The client chooses a claim's reference, so it can safely submit the claim again.
import { db, first, isFixed, listen, route } from '../platform.mjs';

const RETRYABLE = isFixed ? ['BEGIN'] : ['BEGIN', 'COMMIT'];
const isConnectionError = (error) => error.severity !== 'ERROR';

/** Runs `work` in a transaction, on a session that can replace a broken connection. */
async function withSession(work) {
  let client = await db.connect();
  let failure;

  async function query(sql, values) {
    try {
      return await client.query(sql, values);
    } catch (error) {
      if (!isConnectionError(error) || !RETRYABLE.includes(sql)) throw error;
      client.release(error);
      client = undefined;
      client = await db.connect();
      return client.query(sql, values);
    }
  }

  try {
    await query('BEGIN');
    await work(query);
    await query('COMMIT');
  } catch (error) {
    failure = error;
    throw error;
  } finally {
    client?.release(failure);
  }
}

route('PUT', '/claims/:reference', ({ user, params: { reference }, body }) =>
  withSession(async (query) => {
    const { rowCount } = await query('INSERT INTO claims VALUES ($1, $2) ON CONFLICT DO NOTHING', [reference, user.id]);
    if (rowCount === 0) return;
    for (const [position, cents] of body.amounts.entries()) {
      await query('INSERT INTO claim_lines VALUES ($1, $2, $3)', [reference, position, cents]);
    }
  }),
);

route('GET', '/payout', () => first(db, 'SELECT coalesce(sum(cents), 0)::int AS cents FROM claim_lines'));

listen();
