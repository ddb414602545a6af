import { createServer } from 'node:http';
import pg from 'pg';

const pool = new pg.Pool({ connectionString: 'postgres://postgres@db/postgres' });
createServer(async ({ url }, response) => {
  if (url === '/atomic') await pool.query('UPDATE counter SET n = n + 1');
  else await pool.query('UPDATE counter SET n = $1', [(await pool.query('SELECT n FROM counter')).rows[0].n + 1]);
  response.end();
}).listen(80);
