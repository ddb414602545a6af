import { drizzle } from 'drizzle-orm/node-postgres';
import { drizzle as drizzleOnPostgresJs } from 'drizzle-orm/postgres-js';
import knex from 'knex';
import { CamelCasePlugin, Kysely, ParseJSONResultsPlugin, PostgresDialect } from 'kysely';
import pg from 'pg';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { TestScheduler } from '../../testing/clock/test-scheduler.js';
import { hasServer, startPostgresql, type OwnServer } from '../guards/servers.fixture.js';
import { OUTBOX_TABLES, type DatabaseClient } from '../index.js';

const DAY_MS = 86_400_000;
let server: OwnServer;
let pool: pg.Pool;
let sql: postgres.Sql;

type Work = (transaction: DatabaseClient) => Promise<void>;

const LIBRARIES: Record<string, () => readonly [database: DatabaseClient, transact: (work: Work) => Promise<unknown>]> =
  {
    'postgres.js with camel case': () => [sql, (work) => sql.begin(work)],
    'Knex with a hook that unwraps results'() {
      const connection = { host: server.folder, user: 'postgres' };
      const db = knex({ client: 'pg', connection, postProcessResponse: (result) => result.rows?.map(Object.values) });
      onTestFinished(() => db.destroy());
      return [db, (work) => db.transaction(work)];
    },
    'Kysely with its JSON and camel case plugins'() {
      const plugins = [new ParseJSONResultsPlugin(), new CamelCasePlugin()];
      const db = new Kysely({ dialect: new PostgresDialect({ pool }), plugins });
      return [db, (work) => db.transaction().execute(work)];
    },
    'Drizzle on pg': () => [drizzle(pool), (work) => drizzle(pool).transaction(work)],
    'Drizzle on postgres.js': () => [drizzleOnPostgresJs(sql), (work) => drizzleOnPostgresJs(sql).transaction(work)],
  };

describe.skipIf(!hasServer('postgresql'))('the outbox', () => {
  beforeAll(async () => {
    server = await startPostgresql();
    pool = new pg.Pool({ host: server.folder, user: 'postgres' }).on('error', () => undefined);
    sql = postgres({ host: server.folder, user: 'postgres', transform: postgres.camel });
    await pool.query(OUTBOX_TABLES);
  }, 120_000);
  afterAll(async () => {
    await Promise.all([pool.end(), sql.end()]);
    await server.close();
  });

  test.each(Object.keys(LIBRARIES))('works with %s', async (name) => {
    const [database, transact] = LIBRARIES[name]!();
    const scheduler = new TestScheduler();
    onTestFinished(() => scheduler.close());
    await scheduler.start();
    const seen: unknown[] = [];
    const task = scheduler.handle('a', (given: unknown) => void seen.push(given));
    const input = { snake_case: "'); -- $1 $& ? :name \\ \0 👍", at: new Date(5), long: 'é'.repeat(200_000) };
    const rolledBack = transact((transaction) =>
      task.submit(0, { transaction }).then(() => Promise.reject(new Error('no'))),
    );
    await expect(rolledBack).rejects.toThrow(/^no$/);
    await expect(task.submit(0, { transaction: database })).rejects.toThrow('has no transaction');
    await transact(async (transaction) => {
      expect(() => scheduler.relay(transaction)).toThrow('got a transaction');
      await task.submit(input, { transaction, delayMs: 14 * DAY_MS });
    });
    const events: unknown[] = [];
    await scheduler.relay(database, { log: (...event) => void events.push(event) }).close();
    expect([events, (await pool.query('SELECT FROM orrery_outbox')).rowCount]).toEqual([[], 0]);
    await scheduler.advance(13 * DAY_MS);
    expect(seen).toEqual([]);
    await scheduler.advance(DAY_MS + 1_000);
    expect(seen).toEqual([input]);
  });

  test('asks the server whether an unknown object or a function is in a transaction', async () => {
    class DataSource {
      constructor(private readonly target) {}
      query = async (text, values) => (await this.target.query(text, values)).rows;
    }
    const [scheduler, client] = [new TestScheduler(), await pool.connect()];
    onTestFinished(() => (client.release(), scheduler.close()));
    await scheduler.start();
    const submit = (transaction) => scheduler.task('a').submit(0, { transaction });
    await client.query('BEGIN');
    for (const inside of [new DataSource(client), new DataSource(client).query]) await submit(inside);
    await expect(submit(new DataSource(pool))).rejects.toThrow('has no transaction');
    await client.query('ROLLBACK');

    const { query } = new DataSource(pool);
    for (const outside of [query, { query }, client])
      await expect(submit(outside)).rejects.toThrow('has no transaction');
    // The caller rolls back without waiting, as `Promise.all` does after another error.
    const hasty = { query: (text, values) => client.query(text, values).finally(() => client.query('ROLLBACK')) };
    for (const racing of [hasty, new DataSource(hasty)]) {
      await client.query('BEGIN');
      await submit(racing).catch(() => undefined);
    }
    expect((await pool.query('DELETE FROM orrery_outbox')).rowCount).toBe(0);
  });

  test.each([
    ['forgets to return', (text: string, values: never[]) => void sql.unsafe(text, values)],
    ['hides errors', (text: string) => pool.query(text).catch(() => [])],
  ])('rejects a query function that %s', async (_, query) => {
    const scheduler = new TestScheduler();
    onTestFinished(() => scheduler.close());
    await scheduler.start();
    await expect(scheduler.task('a').submit(0, { transaction: query as never })).rejects.toThrow(
      'did not return the rows',
    );
  });
});
