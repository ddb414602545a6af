import { describe, expect, test } from 'vitest';
import { databaseScenario, hasMysql } from '../../../database/database.fixture.js';
import { mysql } from '../../../database/databases.js';
import { simulate } from '../../../process/simulate.fixture.js';
import type { Row } from '../change-log.js';

const init = `create table t (n int, at double default unix_timestamp(now(3)));
  create function put(n int) returns int begin insert into t (n) values (n); return n; end`;

/** Runs a client with the session `db` after the log has started, and returns the log's rows at `readMs`. */
async function rowsAfter(client: string, readMs = 2000): Promise<readonly Row[]> {
  const workload = Object.entries({ start: 800, read: readMs }).map(([changes, atMs]) => {
    return { atMs, to: 'db/process', message: { type: 'message', value: { changes } } };
  });
  const setup = () => ({ nodes: [{ id: 'db' }, { id: 'app', role: 'client' }], workload });
  const app = `await sleep(1000); const db = await connectMysql({ multipleStatements: true });
    ${client}; await sleep(${readMs + 500} - performance.now());`;
  const { violation, observations } = await simulate(
    databaseScenario(mysql({ init }), { app }, { setup, healMs: readMs }),
  );
  expect([violation, ...observations.flatMap(({ error }) => error ?? [])]).toEqual([undefined]);
  return JSON.parse(observations.findLast(({ rows }) => rows).rows);
}

describe.skipIf(!hasMysql())('the change log of MySQL', () => {
  test('gives each row the time of its own write', async () => {
    const statements = [
      'insert into t (n) values (1)',
      'select put(2)',
      'update t set n = 0 where n = 9; insert into t (n) values (3)',
      'lock tables t write; insert into t (n) values (4); do sleep(1.5); unlock tables',
      'begin; insert into t (n) values (5)',
      'commit',
      'insert into t (n) values (6)',
      'select * from t for update',
      'update t set n = 0 where n = 9',
    ];
    const client = `for (const sql of ${JSON.stringify(statements)}) await db.query(sql), await sleep(3000)`;
    const rows = await rowsAfter(client, 30_000);
    const errorsInSeconds = rows.map(({ value, writtenMs }) => Math.trunc(Math.abs(writtenMs / 1000 - value.at)));
    // The fifth row appears with its commit.
    expect(errorsInSeconds).toEqual([0, 0, 0, 0, 3, 0]);
  });

  const TEMPORARY = ['CREATE TEMPORARY TABLE'];
  test.each([
    ['drop temporary table if exists a; create temporary table a (n int)', TEMPORARY],
    ['create temporary table a (n int); drop table if exists absent', TEMPORARY],
    ['create temporary table a (n int); create temporary table b (n int); drop temporary table a, b', []],
    ['create temporary table a (n int); kill connection_id()', []],
    [
      "xa start 'a'; xa end 'a'; xa commit 'a' one phase; xa start 'b'; do put(1); xa end 'b'; xa prepare 'b'",
      ['XA PREPARE'],
    ],
  ])('knows what remains after %s', async (sql, names) => {
    const rows = await rowsAfter(`await db.outcome(${JSON.stringify(sql)})`);
    expect(rows.map(({ name }) => name)).toEqual(names);
  });
});
