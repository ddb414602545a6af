// An application with a relay, which kills itself at the point that its last argument names, such as `before COMMIT`.
import pg from 'pg';
import { Client } from '../remote/client.js';

const [host, url, token, fatal] = process.argv.slice(2) as [string, string, string, string];
const database = new pg.Client({ host, user: 'postgres' });
await database.connect();

async function query(text: string, values: unknown[] = []): Promise<pg.QueryResult> {
  const [command] = text.split(' ');
  if (fatal === `before ${command}`) process.kill(process.pid, 'SIGKILL');
  const result = await database.query(text, values);
  if (fatal === `after ${command}`) process.kill(process.pid, 'SIGKILL');
  return result;
}

const client = new Client({ url, token });
await query('BEGIN');
await client.task('killed').submit(fatal, { transaction: query });
await query('COMMIT');
client.relay(query);
