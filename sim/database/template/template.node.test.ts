import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { nodeProcess } from '../../process/node-process.js';
import { simulate, writeProject } from '../../process/simulate.fixture.js';
import { databaseScenario, hasDatabases, PRELUDE, queryFresh } from '../database.fixture.js';
import { postgres, redis } from '../databases.js';
import { cachedImage } from './cache.js';

const program = (source: string) => nodeProcess(join(writeProject({ 'migrate.mjs': PRELUDE + source }), 'migrate.mjs'));

function latin1File(sql: string): string {
  const file = join(writeProject({}), 'schema.sql');
  writeFileSync(file, sql, 'latin1');
  return file;
}

describe.skipIf(!hasDatabases)('init', () => {
  it('runs a folder, a program and SQL in order, and each seed starts from the result', async () => {
    const folder = writeProject({
      '2_table/migration.sql':
        'create table t (v text);\ncreate index concurrently on t (v);\n-- migrate:down\ndrop table t;',
      '2_table/down.sql': 'drop table t',
      '10_dump.sql':
        "\\restrict key\nSET transaction_timeout = 0;\nset search_path = '';\nCOPY public.t (v) FROM stdin;\nit's; copied\n\\.\n",
    });
    const migrate = program(
      `const db = await connect({ user: 'app', database: 'my shop' }); await db.query("insert into t values ('program')"); await db.end();`,
    );
    const database = postgres({
      user: 'app',
      database: 'my shop',
      init: [folder, migrate, 'insert into t values (current_user)'],
    });
    const take = () => queryFresh(database, (query) => query('db', 'delete from t returning v'));
    const rows = [{ v: "it's; copied" }, { v: 'program' }, { v: 'app' }];
    expect([await take(), await take()]).toEqual([rows, rows]);
  });

  it('runs each file in a transaction, which it leaves for a statement that cannot run in one', async () => {
    const init = writeProject({
      '1.sql': "create type mood as enum ('a'); create table t (v mood unique deferrable initially deferred)",
      '2.sql': `lock table t; create temp table staged (v mood) on commit drop; insert into staged values ('a');
        savepoint own; delete from staged; rollback to own; insert into t table staged;
        create index concurrently on t (v); lock table t;
        alter type mood add value 'b'; insert into t values ('b');
        do $$ begin commit; end $$;
        begin; delete from t; rollback; lock table t -- the end`,
    });
    const rows = await queryFresh(postgres({ init }), (query) => query('db', 'table t'));
    expect(rows).toEqual([{ v: 'a' }, { v: 'b' }]);
  });

  it('draws other random values than the first seeds', async () => {
    const client = "const db = await connect(); await db.query('insert into t default values'); await db.end();";
    const init = ['create table t (id uuid primary key default gen_random_uuid())', program(client)];
    expect((await simulate(databaseScenario(postgres({ init }), { client }))).violation).toBeUndefined();
  });

  it.each([
    ['line 3 of its SQL: syntax error at or near "tabel"', () => postgres({ init: 'select 1;\n\ncreate tabel t ()' })],
    ['is not valid text', () => postgres({ init: latin1File("select 'é'") })],
    ['the newer PostgreSQL 99', () => postgres({ init: '-- Dumped by pg_dump version 99.1\nset novelty = 0' })],
    ['\\gexec is a command of psql', () => postgres({ init: "select 'select 1' \\gexec" })],
    ["if :'owner' is a variable of psql", () => postgres({ init: "select :'owner'" })],
    [
      "use init: { command: 'npm run migrate'",
      () => postgres({ init: program("load('child_process').execSync('true')") }),
    ],
    [
      'at the end of its SQL: duplicate key',
      () => postgres({ init: 'create table t (v int unique initially deferred); insert into t values (1), (1)' }),
    ],
    ['leaves a transaction open', () => postgres({ init: 'begin; create table t ()' })],
    ['/missing.sql does not exist', () => postgres({ init: '/missing.sql' })],
    ['found no SQL', () => postgres({ init: writeProject({}) })],
    ['never connected to db:5432', () => postgres({ init: program('') })],
    ['must close its connections and exit', () => postgres({ init: program('await connect()') })],
    ['unrecognized configuration parameter "work_men"', () => postgres({ settings: { work_men: 1 } })],
    ['maxmemry', () => redis({ settings: { maxmemry: 1 } })],
  ])('reports: %s', async (message, database) => {
    await expect(queryFresh(database(), () => undefined)).rejects.toMatchObject({
      name: 'InvalidRun',
      message: expect.stringContaining(message),
    });
  });

  it('builds a cached template again when a file or a folder that it read has changed', () => {
    const folder = writeProject({ '1.sql': 'a' });
    let builds = 0;
    const load = (): number => {
      cachedImage(folder, (inputs) => {
        inputs.add(folder).add(join(folder, '1.sql'));
        builds++;
        return new Map();
      });
      return builds;
    };
    expect([load(), load()]).toEqual([1, 1]);
    writeFileSync(join(folder, '1.sql'), 'ab');
    expect([load(), load()]).toEqual([2, 2]);
    writeFileSync(join(folder, '2.sql'), '');
    expect(load()).toBe(3);
  });

  it('does not cache a template whose inputs changed while it was built', () => {
    let contents = 'old';
    const build = () => {
      const image = new Map([[contents, new Map()]]);
      contents = 'new';
      return image;
    };
    expect([...cachedImage(writeProject({}), build, () => contents).keys()]).toEqual(['new']);
  });
});
