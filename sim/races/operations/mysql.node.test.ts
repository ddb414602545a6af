import { describe, expect, test } from 'vitest';
import { hasMysql } from '../../database/database.fixture.js';
import { mysql } from '../../database/databases.js';
import { entriesIn, report } from './service.fixture.js';

const SCHEMA = `create table turns (n int); insert into turns values (0);
  create table parents (id int auto_increment primary key, name text, twice int as (length(name) * 2));
  create table children (parent int, foreign key (parent) references parents (id) on delete cascade);
  insert into parents (name) values ('ü'); insert into children values (1), (1);
  create table notes (n int); create table audit (n int); create table emptied as select 1 as n;
  create trigger noted after insert on notes for each row insert into audit values (new.n);
  create trigger emptying after insert on emptied for each row update turns set n = 100;
  create table shown (n int) engine = MyISAM; create view viewed as select n from shown;
  create table called (n int); create procedure caller() insert into called values (1);
  create table locked (n int);
  create table typed (id binary(2) primary key, f float, d decimal(30, 2), b bit(3), e enum('a', 'b'), s set('x', 'y'), j json, p point,
    l varchar(5) charset latin1, at timestamp(3) default now(3) on update now(3), day date, y year, u uuid, empty text, n int);
  insert into typed values (x'ff00', 0.123456789, 1234567890123456789.01, 5, 'b', 'x,y', '{"a": 1}', point(1, 2), 'é', default, '2020-01-02', 2020, uuid(), '', 0);
  create database other; create table other.far (n int);
  create sequence counter; create table history (n int) with system versioning;`;

/** By the name that a report gives each. */
const COMPARED = {
  children: 'delete from parents',
  audit: 'insert into notes values (1)',
  emptied: 'truncate emptied',
  shown: 'insert into viewed values (1)',
  called: 'call caller()',
  locked: 'lock tables locked write; insert into locked values (1); unlock tables',
  'typed.n': 'update typed set n = 1',
  'other.far': 'insert into other.far values (1)',
};
const UNCOMPARED = {
  counter: 'do nextval(counter)',
  history: 'insert into history values (1)',
  information_schema: 'create or replace view another as select 1',
  'mysql.proc': 'create or replace procedure another() do 1',
  'SET GLOBAL': 'set global max_connections = 77',
  'CREATE TEMPORARY TABLE': 'create or replace temporary table staging (n int)',
};

/** The service counts its requests correctly, and runs `sql` if `condition` holds. */
function reportOf(condition: string, sql: string, options = {}): Promise<string> {
  const code = `const sessions = mysqlPool({ multipleStatements: true });
    async function handle() {
      const [{ n: before }] = (await sessions.query('select n from turns')).rows;
      const n = (await sessions.query('update turns set n = last_insert_id(n + 1)')).rows.insertId;
      if (${condition}) await sessions.query(${JSON.stringify(sql)});
    }`;
  return report(code, { db: mysql({ init: SCHEMA }) }, 1, options);
}

const WAS_OVERTAKEN = 'n !== before + 1';
const LONG = { tags: ['long'] };

describe.skipIf(!hasMysql())('operations on MySQL', { timeout: 600_000 }, () => {
  const writes = Object.values(COMPARED).join(';');

  test('a connection of the pool that is never released fails the test', async () => {
    const code =
      'const sessions = mysqlPool(); async function handle() { await (await sessions.connect()).query("do 1"); }';
    const text = await report(code, { db: mysql() });
    expect(entriesIn(text), text).toEqual(['send + send: unreleased connection']);
  });

  test.each(['query', 'execute'])("an operation whose %s always fails shows the database's error", async (method) => {
    const code = `const sessions = load('mysql2/promise').createPool('mysql://root@db/test');
      const handle = (response) => sessions.${method}("select j->>'$.a' from t").catch(() => (response.statusCode = 500));`;
    const text = await report(code, { db: mysql() });
    expect(text).toMatch(/always failed: 500.*\n.*select j->>'\$.a' from t\n +→ ERROR 1064: .*MariaDB/);
  });

  test("a retry after the driver's timeout of a COMMIT is found", async () => {
    const code = `async function credit() {
        const db = await load('mysql2/promise').createConnection('mysql://root@db/test');
        db.on('error', () => {});
        try { for (const sql of ['begin', 'update turns set n = n + 50', 'commit']) await db.query({ sql, timeout: 1000 }); }
        finally { db.destroy(); }
      }
      const handle = () => credit().catch((error) => /timeout/.test(error.message) ? credit() : repair());
      const repair = async () => (await connectMysql()).query('update turns set n = 50');`;
    const db = mysql({ init: 'create table turns as select 0 as n' });
    const text = await report(code, { db }, 1, { faults: {} });
    expect(text).toMatch(/send interrupted: [^]*\+ turns \(n: 100\)[^]*the reply to this was delayed.*\n.*commit/);
  });

  test('a restore after TRUNCATE keeps new ids in their range', async () => {
    const code = `const sessions = mysqlPool();
      async function handle(response) {
        const { insertId } = (await sessions.query('insert into items values ()')).rows;
        await sessions.query('truncate items');
        if (insertId < 10_000 && !(await sessions.query('select n from done')).rows[0].n) response.statusCode = 500;
        await sessions.query('update done set n = 1');
      }`;
    const init = 'create table items (id int auto_increment primary key); create table done as select 0 as n';
    const text = await report(code, { db: mysql({ init }) }, 1, { accept: ['send + send'] });
    expect(text).not.toContain('a boot for each trial');
  });

  test('ids that TRUNCATE has restarted may come in any order, but must refer to the same rows', LONG, async () => {
    const init = `create table items (id int auto_increment primary key, name text); insert into items (name) values ('a');
      create table tags (item_id int); create table done as select 0 as n`;
    // The first request refills the table, and the second one adds to it.
    const reportWith = (tagged: string): Promise<string> => {
      const code = `const sessions = mysqlPool({ multipleStatements: true });
        const add = async (name) => (await sessions.query('insert into items (name) values ($1)', [name])).rows.insertId;
        async function handle() {
          const { rows } = await sessions.query('begin not atomic do get_lock("l", 9); update done set n = n + 1; ' +
            'if (select n from done) = 1 then truncate items; end if; select n from done; do release_lock("l"); end');
          if (rows[0][0].n > 1) return add('b');
          const id = await add('a');
          await sessions.query('insert into tags values ($1)', [${tagged}]);
        }`;
      return report(code, { db: mysql({ init }) });
    };
    expect.soft(await reportWith('id')).toMatch(/^0 failures/);
    expect(entriesIn(await reportWith('1')).join()).toContain('send + send: items');
  });

  test('a renewal that a stored function loses is found', LONG, async () => {
    const init = `create table plans as select now() + interval 1 day as ends; create table one as select 1 as n;
      create function renew(since datetime) returns int begin update plans set ends = greatest(since, now() + interval 2 day) + interval 30 day; return 1; end`;
    const code = `const sessions = mysqlPool({ dateStrings: true });
      async function handle() {
        await sessions.query('select renew($1) from one', [(await sessions.query('select ends from plans')).rows[0].ends]);
      }`;
    const text = await report(code, { db: mysql({ init }) });
    expect(entriesIn(text), text).toEqual(['send + send: plans.ends']);
  });

  test('a value that is too large to read is not taken for NULL', async () => {
    const code = `const sessions = mysqlPool();
      async function handle() { await sessions.query("update files set data = repeat('x', 9000000)"); }`;
    const text = await report(code, {
      db: mysql({ init: 'create table files (data longblob); insert into files values (null)' }),
    });
    expect(entriesIn(text), text).toEqual(['files']);
  });

  test('a race shows in every kind of write', async () => {
    const text = await reportOf(WAS_OVERTAKEN, writes);
    for (const name of Object.keys(COMPARED)) expect(entriesIn(text).join(), text).toContain(name);
  });

  test('a correct service passes, because every kind of write is restored', async () => {
    const text = await reportOf('n === 1', writes);
    expect(text).toMatch(/^0 failures and 0 warnings .* 1 boot\)/);
  });

  test('a write that cannot be compared fails the test', LONG, async () => {
    const text = await reportOf('n === 1', Object.values(UNCOMPARED).join(';'));
    expect(entriesIn(text), text).toEqual(expect.arrayContaining(Object.keys(UNCOMPARED)));
  });

  test('state that only a race leaves in a session fails the test', LONG, async () => {
    const sql = "do get_lock('job', 0); set @tenant = 7, session sql_mode = ''; use other";
    const text = await reportOf(WAS_OVERTAKEN, sql);
    for (const name of ['advisory lock', 'SET @tenant', 'SET sql_mode', 'USE'])
      expect(entriesIn(text), text).toContain(`send + send: ${name}`);
  });

  test('an interruption between two writes is found, and a transaction fixes it', LONG, async () => {
    const interrupt = (steps: readonly string[]): Promise<string> => {
      const code = `async function handle(response) {
        const db = await connectMysql();
        try { for (const sql of ${JSON.stringify(steps)}) await db.query(sql); } catch { response.statusCode = 500; } finally { db.destroy(); }
      }`;
      return report(code, { db: mysql({ init: SCHEMA }) }, 1, { faults: {} });
    };
    const inserts = ['insert into called values (1)', 'insert into locked values (1)'];
    expect(entriesIn(await interrupt(inserts)).join()).toMatch(/send interrupted: .*(called|locked)/);
    expect(await interrupt(['begin', ...inserts, 'commit'])).toMatch(/^0 failures/);
  });
});
