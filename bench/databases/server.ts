import express from 'express';
import pg from 'pg';

const ignore = (): void => undefined;
const pool = new pg.Pool({ host: 'db', user: 'postgres', query_timeout: 3_000, connectionTimeoutMillis: 3_000 });
pool.on('error', ignore).on('connect', (client) => client.on('error', ignore));

express()
  .post('/deposits', async (_request, response) => {
    const client = await pool.connect();
    try {
      await client.query('begin');
      const { rows } = await client.query<{ balance: number }>(
        'select balance from accounts where id = $1 for update',
        [1],
      );
      await client.query('update accounts set balance = $1 where id = $2', [rows[0]!.balance + 1, 1]);
      await client.query('insert into deposits default values');
      await client.query('commit');
      client.release();
      response.sendStatus(201);
    } catch {
      client.release(true);
      response.sendStatus(503);
    }
  })
  .listen(80);
