// The application's own use of PostgreSQL.
import { createRequire } from 'node:module';
import type * as Pg from 'pg';
import { SqlGuard } from '../../../../tasks/guards/index.js';
import type { Queryable } from '../../../../tasks/index.js';
import { required } from '../../../required.js';
import type { Effect } from '../../application/observations.js';
import { application } from '../environment.js';

export const DATABASE_URL = 'postgres://postgres@db/postgres';
const TIMEOUT_MS = 3_000;
const POOL_SIZE = 4;

/** The transaction may have committed. */
export class DatabaseFailure extends Error {}

let sharedPool: Pg.Pool | undefined;

export function pool(): Pg.Pool {
  if (sharedPool !== undefined) return sharedPool;
  const { Pool } = createRequire(import.meta.url)('pg') as typeof Pg;
  sharedPool = new Pool({
    connectionString: DATABASE_URL,
    max: POOL_SIZE,
    idleTimeoutMillis: 0,
    connectionTimeoutMillis: TIMEOUT_MS,
    query_timeout: TIMEOUT_MS,
    idle_in_transaction_session_timeout: TIMEOUT_MS,
  });
  // The next query reports a broken connection.
  return sharedPool.on('error', () => undefined).on('connect', (client) => client.on('error', () => undefined));
}

/** Starts a transaction. After a power loss of the database, it skips the idle connections that have been reset. */
async function begin(triesLeft = POOL_SIZE): Promise<Pg.PoolClient> {
  const client = await pool().connect();
  try {
    await client.query('BEGIN');
    return client;
  } catch (error) {
    client.release(true);
    if (triesLeft === 0 || (error as NodeJS.ErrnoException).code !== 'ECONNRESET') throw error;
    return begin(triesLeft - 1);
  }
}

/** Rejects with `DatabaseFailure`, unless the library has refused a call. */
export async function inTransaction<T>(work: (client: Pg.PoolClient) => Promise<T>, end = 'COMMIT'): Promise<T> {
  let client: Pg.PoolClient | undefined;
  try {
    client = await begin();
    const result = await work(client);
    await client.query(end);
    client.release();
    return result;
  } catch (error) {
    client?.release(true);
    throw ['TaskRejected', 'TypeError'].includes((error as Error).name) ? error : new DatabaseFailure(String(error));
  }
}

/** Inserts a row for the effect, unless its idempotency key has one already. */
export function writeEffect({ path, key, token }: Effect): Promise<void> {
  return inTransaction(async (client) => {
    const guard = new SqlGuard('postgresql', async (text, values) => (await client.query(text, values)).rows);
    if (await guard.isFirst({ idempotencyKey: key }))
      await client.query('INSERT INTO effects VALUES ($1, $2, $3)', [path, key, token]);
  });
}

/** Wraps a client in the way that the application's database library would. */
export function throughDriver(client: Pg.Pool | Pg.PoolClient): Queryable {
  const { driver } = required(application.cluster, 'the cluster');
  if (driver === 'pool') return client;
  return async (text, values) => {
    const { rows } = await client.query<object>(text, values);
    return driver === 'function' ? rows : rows.map(inCamelCase);
  };
}

function inCamelCase(row: object): object {
  const rename = (name: string): string => name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase());
  return Object.fromEntries(Object.entries(row).map(([name, value]) => [rename(name), value]));
}
