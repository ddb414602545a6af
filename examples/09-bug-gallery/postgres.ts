import pg from 'pg';

export const pool = new pg.Pool({ host: 'db', user: 'postgres', connectionTimeoutMillis: 2000, query_timeout: 2000 });
// Without these listeners, a lost connection would crash the process.
pool.on('error', () => {}).on('connect', (client) => client.on('error', () => {}));

export async function transaction<T>(work: (client: pg.PoolClient) => Promise<T>): Promise<T> {
  const client = await pool.connect();
  try {
    await client.query('BEGIN');
    const result = await work(client);
    await client.query('COMMIT');
    client.release();
    return result;
  } catch (error) {
    client.release(true); // Closing the connection rolls back.
    throw error;
  }
}
