import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import { simulate } from '../../process/simulate.fixture.js';
import { databaseScenario, hasDatabases } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';

const SCHEMA = `
  CREATE TABLE "Odd name" (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, gone int, n int UNIQUE,
    twice int GENERATED ALWAYS AS (2 * n) STORED, t text[], at timestamptz, raw bytea);
  ALTER TABLE "Odd name" DROP gone;
  CREATE UNLOGGED TABLE twins (parent int REFERENCES "Odd name" ON DELETE CASCADE, doc json);
  CREATE TABLE parts (n int) PARTITION BY LIST (n);
  CREATE TABLE one PARTITION OF parts FOR VALUES IN (1); CREATE TABLE rest PARTITION OF parts DEFAULT;
  INSERT INTO "Odd name" (n, t, at, raw) VALUES (1, '{"a,\\"",NULL}', now(), '\\x00ff'), (2, NULL, NULL, NULL);
  INSERT INTO twins VALUES (1, 'null'), (1, 'null'), (NULL, NULL); INSERT INTO parts VALUES (1), (2)`;

const STATEMENTS = [
  // Swapping two values would violate the unique constraint.
  'UPDATE "Odd name" SET n = -n WHERE -n NOT IN (SELECT n FROM "Odd name")',
  `SET LOCAL timezone = 'Asia/Tokyo'; UPDATE "Odd name" SET at = at`,
  'DELETE FROM "Odd name" WHERE n = 1',
  `INSERT INTO "Odd name" (n) VALUES (1) ON CONFLICT (n) DO UPDATE SET t = ARRAY[repeat('x', 300000)]`,
  'DELETE FROM twins WHERE ctid = (SELECT min(ctid) FROM twins)',
  'INSERT INTO twins DEFAULT VALUES',
  'TRUNCATE twins, parts',
  'UPDATE parts SET n = 3 - n',
  'BEGIN; DELETE FROM parts; ROLLBACK',
  'CREATE TABLE IF NOT EXISTS twins (); CREATE TEMP TABLE scratch (); DROP TABLE scratch',
];
const POSTGRES = `const db = await connect(); const run = (sql) => db.query(sql);
  const dump = () => db.value(\`SELECT string_agg(r, '' ORDER BY r) FROM (SELECT x::text AS r FROM "Odd name" x
    UNION ALL SELECT x::text FROM twins x UNION ALL SELECT x::text FROM parts x) rows\`);`;

const COMMANDS = [
  'INCR n',
  'DEL h',
  'HSET h ÿ ÿ',
  'RPUSH ÿ a',
  'LPOP ÿ',
  'ZADD z 1 a',
  'XADD x * a b',
  'PERSIST e',
  'MOVE n 1',
  'FLUSHALL',
  "EVAL redis.call('SADD','s',1) 0",
];
const REDIS = `const dbs = [connectRedis(), connectRedis({ db: 1 })];
  const run = (line) => dbs[0].call(line.split(' ')[0], line.split(' ').slice(1).map((word) => Buffer.from(word, 'latin1')));
  for (const line of ['INCR n', 'HSET h a b', 'RPUSH ÿ a a', 'SET e 1 EX 5']) await run(line);
  const entries = async (db) => Promise.all((await db.keysBuffer('*')).sort().map(async (key) => [key, await db.dumpBuffer(key), await db.ttl(key) > 0]));
  const dump = async () => JSON.stringify(await Promise.all(dbs.map(entries)));`;

const request = (atMs: number, changes: string) => ({
  atMs,
  to: 'db/process',
  message: { type: 'message', value: { changes } },
});

describe.skipIf(!hasDatabases)('the change log', () => {
  test.each([
    ['PostgreSQL', postgres({ init: SCHEMA }), POSTGRES, STATEMENTS],
    ['Redis', redis(), REDIS, COMMANDS],
  ])('of %s has rows exactly if the data changed, and undoes them', async (_name, database, prelude, writes) => {
    const trials = [
      ...writes.map((one) => [one]),
      ...(await fc.sample(fc.array(fc.constantFrom(...writes), { maxLength: 5 }), sized(10, 200))),
    ];
    const client = `${prelude} const before = await dump();
      for (const [index, trial] of ${JSON.stringify(trials)}.entries()) {
        await sleep(1000 * (index + 1) - performance.now());
        assert.equal(await dump(), before, 'before trial ' + index);
        for (const write of trial) await run(write);
        console.log(await dump() !== before);
      }`;
    const workload = [
      request(800, 'start'),
      ...trials.flatMap((_, index) => ['read', 'undo'].map((changes) => request(1800 + 1000 * index, changes))),
    ];
    const setup = () => ({ nodes: [{ id: 'db' }, { id: 'app', role: 'client' }], workload });
    const { violation, lines, observations } = await simulate(
      databaseScenario(database, { app: client }, { setup, healMs: 1000 * trials.length }),
    );
    expect(observations.flatMap(({ error }) => error ?? [])).toEqual([]);
    expect(violation, JSON.stringify(trials)).toBeUndefined();
    const hasRows = observations.filter(({ rows }) => rows).map(({ rows }) => String(rows !== '[]'));
    expect(hasRows, JSON.stringify(trials)).toEqual(lines);
  });

  test('of PostgreSQL also undoes an update that commits during the restore', async () => {
    const client = `const db = await connect(); const until = (ms) => sleep(ms - performance.now());
      await until(1000); await db.query('UPDATE beats SET n = 1; COMMIT; BEGIN; UPDATE beats SET n = 2');
      await until(2100); await db.query('COMMIT');
      await until(2500); console.log(await db.value('SELECT n FROM beats'));`;
    const database = postgres({
      init: 'CREATE TABLE beats (id int PRIMARY KEY, n int); INSERT INTO beats VALUES (1, 0)',
    });
    const workload = [request(800, 'start'), request(1800, 'read'), request(1800, 'undo')];
    const setup = () => ({ nodes: [{ id: 'db' }, { id: 'app', role: 'client' }], workload });
    const { lines, observations } = await simulate(
      databaseScenario(database, { app: client }, { setup, healMs: 3000 }),
    );
    expect(observations.flatMap(({ error }) => error ?? [])).toEqual([]);
    expect(lines).toEqual(['0']);
  });
});
