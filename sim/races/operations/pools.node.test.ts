import { describe, expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres } from '../../database/databases.js';
import { entriesIn, NEXT_TURN, report, TURNS, WAS_OVERTAKEN } from './service.fixture.js';

const LEAK = ['send + send: unreleased connection'];

describe.skipIf(!hasDatabases)('a connection that a request takes from a pool', () => {
  const run = (code: string, options = {}) => report(code, { db: postgres({ init: TURNS }) }, 1, options);

  test.each([
    ['waits for ever', { max: 10 }],
    ['times out', { max: 4, connectionTimeoutMillis: 500 }],
  ])('fails the test if a refusal keeps it, in a pool that %s', async (_, options) => {
    const text = await run(`Object.assign(pool.options, ${JSON.stringify(options)});
      async function handle(response) {
        const client = await pool.connect();
        const { rowCount } = await client.query('UPDATE turns SET n = 1 WHERE n = 0');
        if (rowCount === 0) response.statusCode = 409;
        else client.release();
      }`);
    expect(entriesIn(text), text).toEqual(LEAK);
    expect(text).toContain('send + send did not release a pooled connection on api');
    expect(text).toContain('send → 200, send → 409');
    expect(text).toMatch(/^1 failure and 0 warnings/);
  });

  test('fails the test if only a conflict keeps it, until that is accepted', async () => {
    const code = `async function handle() { if (${WAS_OVERTAKEN}) await pool.connect(); }`;
    expect(entriesIn(await run(code))).toEqual(LEAK);
    expect(await run(code, { accept: LEAK })).toMatch(/^0 failures and 0 warnings/);
  });

  test('fails the test if only a lost connection keeps it', async () => {
    const code = `pool.on('connect', (client) => client.on('error', () => {})).on('error', () => {});
      async function handle(response) {
        const client = await pool.connect();
        try {
          await client.query('UPDATE turns SET n = n + 1');
          client.release();
        } catch { response.statusCode = 500; }
      }`;
    const text = await run(code, { faults: {} });
    expect(entriesIn(text), text).toEqual(['send interrupted: unreleased connection']);
    expect(text).toContain('lost its connection');
  });

  test("fails the test in Knex's pool", async () => {
    const text = await run(`const knex = load('knex')({ client: 'pg', connection: { host: 'db', user: 'postgres' } });
      async function handle() { if (${WAS_OVERTAKEN}) await knex.client.acquireConnection(); }`);
    expect(entriesIn(text), text).toEqual(LEAK);
  });

  test('fails the test if every request returns it with an open transaction', async () => {
    const text = await run(`async function handle() {
        const client = await pool.connect();
        await client.query('BEGIN; TABLE turns');
        client.release();
      }`);
    expect(entriesIn(text), text).toContain('send + send: open transaction');
  });

  test('raises no alarm if it is kept once by a server that refuses repeats, or by a job that is always busy at the same moments', async () => {
    const text = await run(`let listener, requests = 0;
      setInterval(() => pool.query('SELECT pg_sleep(0.1)'), 200);
      async function handle(response) {
        await (listener ??= pool.connect());
        if (++requests > 2) response.statusCode = 429;
      }`);
    expect(text).not.toContain('unreleased');
  });

  test('raises no alarm if it is kept only once, released late, or used by a job', async () => {
    const text = await run(`let listener;
      setInterval(() => pool.query('SELECT pg_sleep(0.1)'), 170);
      async function handle() {
        await (listener ??= pool.connect().then((client) => client.query('LISTEN news')));
        ${NEXT_TURN};
        const client = await pool.connect();
        setTimeout(() => client.release(), 800);
      }`);
    expect(text).toMatch(/^0 failures and 0 warnings/);
  });
});
