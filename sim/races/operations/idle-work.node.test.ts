import { describe, expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';
import { entriesIn, NEXT_TURN, report, TURNS, WAS_OVERTAKEN } from './service.fixture.js';

const SCHEMA = `${TURNS} CREATE TABLE lines (n int); CREATE TABLE bills (id serial, n int, note text, at timestamptz DEFAULT now());
  CREATE TABLE totals AS SELECT 1 AS id, 0 AS n`;
const TAKE_LINES = 'WITH taken AS (DELETE FROM lines RETURNING n)';
const ADD_LINE = `if (${WAS_OVERTAKEN}) await pool.query('INSERT INTO lines VALUES (5)')`;
const ADD_PENDING = `if (${WAS_OVERTAKEN}) pending += 5`;

async function entriesOf(job: string, code: string): Promise<readonly string[]> {
  const cache = job.includes('redis') && { cache: redis({ settings: { appendonly: 'no' } }) };
  const servers = { db: postgres({ init: SCHEMA }), bank: { module: './bank.cjs', role: 'sink' }, ...cache };
  const service = `let pending = 0;
    ${cache ? "const redis = connectRedis({ host: 'cache' });" : ''}
    const take = () => [pending, (pending = 0)][0];
    setInterval(async () => { ${job}; }, 450);
    async function handle() { ${code}; }`;
  return entriesIn(await report(service, servers));
}

describe.skipIf(!hasDatabases)('data that a periodic job keeps changing', { tags: 'long' }, () => {
  test.each([
    ['its rows', `pool.query('${TAKE_LINES} INSERT INTO bills (n) SELECT sum(n) FROM taken')`, ADD_LINE, 'bills'],
    [
      'its counter',
      `pool.query('${TAKE_LINES} UPDATE totals SET n = n + 1 + (SELECT count(*) FROM taken)')`,
      ADD_LINE,
      'totals.n',
    ],
    ['its parameter', "pool.query('UPDATE totals SET n = n + 1 + $1', [take()])", ADD_PENDING, 'totals.n'],
    [
      'its request',
      "fetch('http://bank/bills', { method: 'POST', body: String(take()) })",
      ADD_PENDING,
      'POST bank/bills',
    ],
    [
      'its column, in a new row',
      "pool.query('UPDATE totals SET n = n + 1 WHERE id = 1')",
      `await pool.query('INSERT INTO totals VALUES (2, $1)', [Number(${WAS_OVERTAKEN})])`,
      'totals.n',
    ],
    [
      'its key, in MULTI',
      "redis.multi().incr('n').exec()",
      `if (${WAS_OVERTAKEN}) await redis.multi().incrby('n', 5).exec()`,
      'n.value',
    ],
    [
      'its key, in a script without a reply',
      "redis.incr('n')",
      `if (${WAS_OVERTAKEN}) await redis.eval("redis.call('incr', KEYS[1])", 1, 'n')`,
      'n.value',
    ],
  ])('fails if a race reaches %s', async (_name, job, code, entry) => {
    expect(await entriesOf(job, code)).toEqual([entry]);
  });

  test('passes if the operations have no part in it', async () => {
    const job = `await pool.query('DELETE FROM lines');
      await redis.multi().incr('n').set('seen', Date.now()).exec();
      await redis.set('leader', crypto.randomUUID(), 'EX', 30);
      await pool.query('UPDATE totals SET n = n + 1');
      const id = await turn({ text: 'INSERT INTO bills (note) VALUES ($1) RETURNING id AS n', values: [crypto.randomUUID()] });
      await pool.query('UPDATE bills SET n = 0, at = $1 WHERE id = $2', [new Date(), id]);
      await fetch('http://bank/alive', { method: 'POST', body: JSON.stringify({ at: Date.now(), nonce: Math.random() }) })`;
    expect(await entriesOf(job, `await pool.query('INSERT INTO lines VALUES ($1)', [${NEXT_TURN}])`)).toEqual([]);
  });
});
