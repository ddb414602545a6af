import { execFileSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ActorSpec } from '../../runtime/actor/actor.js';
import type { PlannedFault } from '../faults/plan.js';
import { simulate, writeProject } from '../process/simulate.fixture.js';
import { databaseScenario, hasMysql, PRELUDE, queryFresh } from './database.fixture.js';
import { mysql } from './databases.js';
import { installationOf } from './engines/installation.js';

const INIT = 'create table t (id int primary key, v int); insert into t values (1, 0), (2, 0)';
const db = mysql({ init: INIT });

/** Returns what the client prints, and the sum of the table afterwards. */
async function run(client: string, faults: Partial<PlannedFault>[] = [], database: ActorSpec = db) {
  const usual = { at: { on: 'done', occurrence: 1 }, target: { kind: 'node', node: 'db' }, forMs: 100, params: {} };
  const plan = { faults: faults.map((fault, n) => ({ name: `f${n}`, ...usual, ...fault })), processes: { slow: [] } };
  let sum: unknown;
  const onEnd = ({ query }) => void (sum = query('db', 'select sum(v) as n from t')[0].n);
  const { violation, lines } = await simulate(databaseScenario(database, { client }), { seed: 1, plan }, { onEnd });
  expect(violation).toBeUndefined();
  return { sum, lines };
}

function readableFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-mysql-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  chmodSync(folder, 0o755);
  return folder;
}

describe.skipIf(!hasMysql())('MySQL', () => {
  it('has real locks, deadlocks and timeouts, in simulated time', async () => {
    const { lines } = await run(`
      const [a, b, c] = [await connectMysql(), await connectMysql({ ssl: {}, password: 'any' }), await connectMysql({ compress: true })];
      console.log(await a.value('select @@tx_isolation'), await seconds(() => a.query('do sleep(3)')));
      await a.query('begin'), await a.query('update t set v = 1 where id = 1');
      await c.query('set innodb_lock_wait_timeout = 5');
      console.log(await seconds(async () => console.log(await c.outcome('delete from t'))));
      await b.query('begin'), await b.execute('update t set v = ? where id = 2', [2]);
      console.log((await Promise.all([a.outcome('delete from t where id = 2'), b.outcome('delete from t where id = 1')])).sort().join());
      await a.query('kill ' + c.threadId), await b.changeUser({ user: 'other' });
      console.log(await c.outcome('do 1') !== 'ok', (await b.value('select repeat(?, 2e6)', ['x'])).length);`);
    expect(lines).toEqual(['REPEATABLE-READ 3', 'ER_LOCK_WAIT_TIMEOUT', '5', 'ER_LOCK_DEADLOCK,ok', 'true 2000000']);
  });

  it('says who blocks a session that never gets its lock', async () => {
    const client = `const [a, b] = [await connectMysql(), await connectMysql()];
      await a.query('begin'), await a.query('update t set v = 1'), await b.query('delete from t');`;
    const { violation } = await simulate(databaseScenario(db, { client }, { faultMs: 1_000, healMs: 2_000 }));
    expect(violation).toContain('(DELETE t) waits for a lock held by a session of client (UPDATE t)');
  });

  it.each([
    ['socket:request', 'db (COMMIT)', 0],
    ['socket:response', 'client (COMMIT)', 2],
  ])('loses the connection at %s to %s', async (on, subject, sum) => {
    const client = `const db = await connectMysql();
      await db.query('begin'), await db.query('update t set v = 1'), console.log(await db.outcome('commit'));`;
    expect(await run(client, [{ fault: 'reset', at: { on, subject, occurrence: 1 } }])).toEqual({
      sum,
      lines: ['ECONNRESET'],
    });
  });

  it.each([
    ['process', 2, 4],
    ['power', 1, 4],
    ['power', 2, 2],
  ])('recovers from a %s crash with innodb_flush_log_at_trx_commit = %i', async (loss, flush, sum) => {
    const client = `const [db, open] = [await connectMysql(), await connectMysql()];
      await db.query('set global innodb_flush_log_at_trx_commit = ${flush}');
      await db.query('update t set v = 1'), await sleep(2500);
      await open.query('begin'), await open.query('insert into t values (3, 100)');
      await db.query('update t set v = 2 where id in (1, 2)'), observe({ type: 'done' }), await sleep(1000);
      console.log(await (await connectMysql()).value('select count(*) from t'));`;
    const faults = [
      { fault: 'unsynced-lost', at: { ms: 1 }, forMs: 2_900 },
      { fault: 'crash', params: { loss } },
    ];
    expect(await run(client, faults)).toEqual({ sum, lines: ['2'] });
  });

  it('writes more than its buffer pool and its log hold', { timeout: 200_000 }, async () => {
    const client = `const db = await connectMysql();
      await db.query('create table big (id int primary key, s text) select seq as id, repeat("z", 1000) as s from seq_1_to_20000');
      await Promise.all([db.query('update big set s = upper(s) where id < 5000'), (await connectMysql()).query('update t set v = 1')]);
      console.log(await db.value('select sum(length(s)) from big'));`;
    expect((await run(client)).lines).toEqual(['20000000']);
  });

  it('fails over to a replica that lags', async () => {
    const client = `const db = await connectMysql();
      await db.query('update t set v = 1'), await sleep(2000), await db.query('update t set v = 2'), observe({ type: 'done' });`;
    expect(await run(client, [{ fault: 'failover', params: { lagMs: 500 } }])).toMatchObject({ sum: 2 });
  });

  it('converts the parameters and results of a query', async () => {
    const sql = "select ? as a, ? as b, ? as c, '?' as d, 1.50 as e, 9007199254740993 as f, 2 in (?) as g";
    await queryFresh(db, (query) => {
      expect(query('db', sql, ["ü'\\", 7, null, [1, 2]])).toEqual([
        { a: "ü'\\", b: 7, c: null, d: '?', e: 1.5, f: '9007199254740993', g: 1 },
      ]);
      expect(() => query('db', 'select * from absent')).toThrow("Table 'test.absent' doesn't exist");
    });
  });

  it('returns binary values in hex, and leaves a ? in a comment', async () => {
    await queryFresh(db, (query) => {
      const binary = "select x'ff00' as a, cast('ü' as binary) as b, b'101' as c, 'ü' as d, date('2020-01-02') as e";
      expect.soft(query('db', binary)).toEqual([{ a: '\\xff00', b: '\\xc3bc', c: '\\x05', d: 'ü', e: '2020-01-02' }]);
      const comments =
        "select /* ? */ ? as a, -- who's this?\n ? as b, # ?\n /*!50000 ? as c, */ 1--? as `d?`, 'e' as e";
      expect(query('db', comments, [1, 2, 3, 4])).toEqual([{ a: 1, b: 2, c: 3, 'd?': 5, e: 'e' }]);
    });
  });

  it.each([
    ['comments', (sql: string) => sql],
    ['a BOM and CRLF', (sql: string) => `\ufeff${sql.replaceAll('\n', '\r\n')}`],
  ])('finds the delimiters of a script with %s', async (_, encode) => {
    const script = `delimiter $$ -- for the bodies
      create table t (v int,
        delimiter text) $$ create procedure a() begin do 1; end $$ -- it's the first
      /* Not this one:
      DELIMITER //
      */
      create procedure b() begin -- costs $$
        insert into t values (1, 'a $$
      delimiter ;
      ');
      end$$ # the second
      -- Back to normal
      DELIMITER ;
      create table u (
        delimiter text);
      call b(); /* the end */
      DELIMITER //
      call b()//call b()// /* really */`;
    const init = pathToFileURL(join(writeProject({ 'schema.sql': encode(script) }), 'schema.sql'));
    expect(await run('', [], mysql({ init }))).toMatchObject({ sum: 3 });
  });

  it('loads the output of mariadb-dump', async () => {
    const cwd = writeProject({});
    const schema = `create table t (v int, note text, id binary(2)); create definer = app@localhost view doubled as select 2 * v from t;
      insert into t values (1, 'it''s;;\\nDELIMITER //', x'ff00');
      create definer = app@localhost trigger twice before insert on t for each row begin -- it's doubled ;;
        set new.v = new.v * 2; /* twice */ end;
      create definer = app@localhost function ten() returns int begin # don't ;;
        return 10; end;
      create definer = app@localhost procedure fill() begin insert into t (v) values (ten()); end`;
    const dump = 'mariadb-dump --no-defaults --routines -h $MYSQL_HOST -P $MYSQL_PORT test';
    const command = `${dump} --hex-blob > hex.sql && ${dump} > raw.sql`;
    await run('', [], mysql({ init: [schema, { command, inputs: [], cwd }] }));
    const load = (name: string) => run('', [], mysql({ init: [pathToFileURL(join(cwd, name)), 'call fill()'] }));
    expect.soft(await load('hex.sql').catch(String)).toMatchObject({ sum: 21 });
    await expect(load('raw.sql')).rejects.toThrow('--hex-blob');
  });

  it('runs dumps and commands in init', async () => {
    const cwd = writeProject({
      'dump.sql': `/*!40101 SET NAMES utf8mb4 */;\ncreate table t (v int);\nDELIMITER ;;
        /*!50003 CREATE*/ /*!50017 DEFINER=app@elsewhere*/ /*!50003 TRIGGER twice before insert on t for each row begin
          set new.v = new.v * 2;
        end */;;\nDELIMITER ;\ninsert into t values (1);\n-- Dump completed`,
      'migrate.mjs': `import { createConnection } from 'mysql2/promise';
        const db = await createConnection({ uri: process.env.DATABASE_URL, multipleStatements: true });
        await db.query('insert into t values (10); do sleep(0.1)'), await db.end();`,
    });
    const init = [pathToFileURL(join(cwd, 'dump.sql')), { command: 'node migrate.mjs', inputs: [], cwd }];
    expect(await run('', [], mysql({ init, database: 'my shop' }))).toMatchObject({ sum: 22 });
  });

  it('names the line on which the failing statement starts', async () => {
    const init = `/*!40101 SET NAMES utf8mb4 */; select ';'; -- a comment;
      create procedure p() begin select 1;
        select 2; end;
      call p();
      /* the next one fails; */
      insert into absent
        values (1);
      do 1;`;
    await expect(run('', [], mysql({ init }))).rejects.toThrow(/init failed at line 6 of its SQL: .*absent/);
  });

  it("refuses a failing script, a reserved setting and Oracle's server, and says why", async () => {
    await expect(run('', [], mysql({ init: 'do 1; grant all on *.* to app' }))).rejects.toThrow(
      /init failed at line 1 of its SQL: .*remove the statements about users/,
    );
    await expect(run('', [], mysql({ settings: { 'skip-networking': false } }))).rejects.toThrow(
      'controls skip_networking',
    );
    const binary = join(readableFolder(), 'mysqld');
    writeFileSync(binary, '#!/bin/sh\necho "$0  Ver 8.4.2 for Linux on x86_64 (MySQL Community Server - GPL)"', {
      mode: 0o755,
    });
    expect(() => installationOf({ kind: 'mysql', binary, settings: {} })).toThrow(
      /Oracle's MySQL 8.4.2.*MariaDB stands in/,
    );
  });

  it('repeats a seed in another process', () => expectRepeats(2, process.env));

  // With its own folder, the second process builds its own template.
  it('repeats 200 seeds in another process', { tags: 'long', timeout: 1_800_000 }, () =>
    expectRepeats(200, { ...process.env, TMPDIR: readableFolder() }),
  );
});

/** Three sessions deadlock and read the clock and random values, under all faults. */
function expectRepeats(seedCount: number, otherEnv: NodeJS.ProcessEnv): void {
  const cwd = writeProject({
    'client.mjs': `${PRELUDE}
      const pool = load('mysql2/promise').createPool(MYSQL);
      await Promise.all([1, 2, 3].map(async (id) => {
        for (let round = 0; round < 4; round++, await sleep(Math.random() * 500)) {
          const db = await pool.getConnection().catch(() => undefined);
          const statements = ['begin', 'select rand(), uuid(), uuid_short(), now(6), connection_id(), ?', 'update t set v = v + 1 where id = ?',
            'update t set v = rand() * 1000 where id <> ?', 'insert into t values (rand() * 1e6, ?)', 'commit'];
          for (const sql of statements) await (sql.includes('?') ? db?.execute(sql, [id]) : db?.query(sql))?.catch(() => {});
          db?.release();
        }
      }));
      process.exit();`,
    'main.mjs': `import { mysql, nodeProcess, scenario } from 'orrery/sim';
      import { createCalendar } from '../node_modules/orrery/dist/runtime/node/calendar.js';
      import { runInlineAsync } from '../node_modules/orrery/dist/sim/process/microtasks.js';
      const programs = { db: () => [mysql({ init: '${INIT}' })], client: () => [nodeProcess(new URL('client.mjs', import.meta.url))] };
      const setup = () => ({ nodes: [{ id: 'db' }, { id: 'client' }] });
      const repeats = scenario({ name: 'repeats', programs, setup, faults: {}, faultMs: 3000, healMs: 3000 });
      for (let seed = 1; seed <= ${seedCount}; seed++) {
        const { fingerprint, violations } = await runInlineAsync(repeats, { seed }, { calendar: createCalendar() });
        console.log(fingerprint, violations.map(({ message }) => message).join());
      }`,
  });
  const [first, second] = [process.env, otherEnv].map((env) =>
    execFileSync(process.execPath, ['main.mjs'], { cwd, env, encoding: 'utf8' }).trim().split(/ *\n/),
  );
  expect(first).toEqual(Array(seedCount).fill(expect.stringMatching(/^\w+$/)));
  // A few seeds cut the client off before it connects.
  expect(new Set(first).size).toBeGreaterThan(0.9 * seedCount);
  expect(second).toEqual(first);
}
