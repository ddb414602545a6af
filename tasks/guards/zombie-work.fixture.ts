import pg from 'pg';
import { SqlGuard, type GuardedAttempt } from './index.js';

/**
 * On the first call, suspends the whole node process just before the write, and still attempts the write once the
 * process is resumed.
 */
export async function pay(host: string, context: GuardedAttempt): Promise<void> {
  const database = new pg.Client({ host, port: 5432, user: 'postgres', database: 'postgres' });
  await database.connect();
  const { rows } = await database.query<{ call: number }>("SELECT nextval('calls')::int AS call");
  const call = rows[0]?.call;
  if (call === 1) process.kill(process.pid, 'SIGSTOP');
  const guard = new SqlGuard('postgresql', async (text, values) => (await database.query<object>(text, values)).rows);
  await database.query('BEGIN');
  const verdicts = [await guard.isFirst(context), await guard.isNewest('account', context)];
  await database.query('INSERT INTO tries VALUES ($1, $2, $3)', [call, ...verdicts]);
  await database.query('COMMIT');
  await database.end();
}
