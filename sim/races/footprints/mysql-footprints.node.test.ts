import { describe, expect, test } from 'vitest';
import { databaseScenario, hasMysql } from '../../database/database.fixture.js';
import { mysql } from '../../database/databases.js';
import { simulate } from '../../process/simulate.fixture.js';
import type { Access } from '../access/access.js';

const init = `create table a (id int primary key, n int); insert into a values (1, 1), (2, 2);
  create table b (a int, foreign key (a) references a (id) on delete cascade);
  create table log (n int); create table t (n int); create view v as select n from a;
  create trigger logs after insert on t for each row insert into log values (rand());
  create function bump() returns int begin update log set n = 1; return 1; end;
  create procedure guard() do get_lock('inner', 0);
  create database other; create table other.a (n int)`;

/** Each statement, and its footprint. They run in this order in one session. */
const FOOTPRINTS = [
  ["select 'update t' from v -- delete from b", 'read a'],
  ['select * from a where id = 9 for update', 'read a, lock a'],
  ['select * from a lock in share mode', 'read a, share a'],
  ['update `a` set `n` = 3 where id = 1', 'read a, write a.n'],
  ['insert into b select id from a', 'insert b, share b, share a, read a'],
  ['delete from a where id = 2', 'read a, write a, read b, write b, share a'],
  ['select n from other.a', 'read other.a'],
  ['select bump()', 'read log, write log, write log.n, insert log'],
  ["select get_lock('job', 0)", 'lock job'],
  ['call guard()', 'lock inner'],
  ['lock tables log write', 'read log, write log, write log., insert log'],
  ['delete from log', 'read log, write log'],
  ['unlock tables', 'read log, write log, write log., insert log'],
  ['select 1', ''],
  ['set global max_connections = 77', 'write '],
  ['create view w as select 1', 'write '],
] as const;

async function accessesOf(client: string): Promise<readonly Access[]> {
  const scenario = databaseScenario(mysql({ init }), { client });
  const { result, violation } = await simulate(scenario, { seed: 1 }, { keepAccesses: true });
  expect(violation).toBeUndefined();
  return result.accessLog!.accesses;
}

function footprintOf({ touches }: Access): string {
  return touches.map(({ mode, name, columns }) => `${mode} ${name}${columns ? `.${columns.join()}` : ''}`).join(', ');
}

describe.skipIf(!hasMysql())('the footprint of a MySQL statement', () => {
  test('has the tables that the server has opened, also in a pipeline', async () => {
    const statements = JSON.stringify(FOOTPRINTS.map(([sql]) => sql));
    const accesses = await accessesOf(`const db = await connectMysql({ pipelining: true });
      await Promise.all(${statements}.map((sql) => db.query(sql)));`);
    expect(new Set(accesses.map(({ started }) => started!.step)).size).toBeLessThan(accesses.length);
    expect(accesses.map(footprintOf)).toEqual(FOOTPRINTS.map(([, footprint]) => footprint));
  });

  test('follows triggers, snapshots and the values of prepared statements', async () => {
    const [insert, , , first, second, lock, commit] = await accessesOf(`const db = await connectMysql();
      await db.query('insert into t values (1)');
      for (const sql of ['begin', 'delete from log', 'select * from a', 'select * from t, log']) await db.query(sql);
      await db.execute('select ? as a, ? as b, get_lock(?, 0) as c, cast(? as datetime(3)) as d', [1.5, null, 'jöb', '2020-01-02 03:04:05.678']);
      await db.query('commit');`);
    expect([footprintOf(insert), insert.isRandom]).toEqual([expect.stringContaining('insert log'), true]);
    expect([first, second, lock].map(footprintOf)).toEqual(['read a, read t', 'read t, read log', 'lock jöb']);
    expect(lock.text).toContain("[$1 = 1.5, $2 = NULL, $3 = 'jöb'");
    expect(lock.reply!.text).toBe("1 row: (a = 1.5, b = NULL, c = 1, d = '2020-01-02 03:04:05.678000')");
    expect([footprintOf(commit), commit.transaction!.outcome]).toEqual(['write log, lock jöb', 'committed']);
  });
});
