import { Scheduler } from 'orrery/tasks';
import pg from 'pg';

const pool = new pg.Pool({ connectionString: 'postgres://app@db:5433/shop' }).on('error', () => undefined);
const scheduler = new Scheduler({ folder: 'data' });
const pay = async (cents, { idempotencyKey }) =>
  void (await pool.query('INSERT INTO payments VALUES ($1, $2) ON CONFLICT DO NOTHING', [idempotencyKey, cents]));
scheduler.handle('pay', pay, { retry: { maxAttempts: 50, initialMs: 500, maxMs: 500 } });
await scheduler.start();
