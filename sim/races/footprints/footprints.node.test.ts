// The servers are the reference: statements that do not conflict must give the same results and data in both orders.
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { sized } from '../../../test-support/long-run.fixture.js';
import type { Access } from '../access/access.js';
import { conflicts } from '../access/conflicts.js';
import { simulate } from '../../process/simulate.fixture.js';
import { databaseScenario, hasDatabases } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';

const init = `
  create table a (id int primary key, n int check (n < 5), m int, name text unique, twice int generated always as (2 * m) stored);
  create table b (id int primary key, a int references a on delete cascade on update set null, flag bool default true);
  create unique index on b (a) where not flag;
  create table log (id serial primary key, n int);
  create table p (id int, n int) partition by list (id);
  create table p1 partition of p for values in (1);
  create table p2 partition of p default;
  create unique index on p1 (n);
  create table c (n int references p1 (n) on delete cascade on update cascade);
  create table t (id int, n int);
  create view v as select a.id, m, flag from a left join b on b.a = a.id;
  create function give(who int) returns void language plpgsql as 'begin update a set m = m * 2 where id = who; end';
  create function shifted(who int) returns void language plpgsql as 'begin who := who + 1; perform give(who); end';
  create function selected(who int) returns void language plpgsql as 'begin select 2 into who; perform give($1); end';
  create function shadowed(who int) returns void language plpgsql as 'begin for who in 1..2 loop perform give(who); end loop; end';
  create function dynamic() returns void language plpgsql as $$begin execute 'delete from b'; end$$;
  create function peek(int) returns int language sql stable return (select m from a where id = $1);
  create procedure wipe(id int) language sql as 'delete from b where b.id = id';
  create function moved() returns trigger language plpgsql as 'begin new.n := new.n + 1; perform give(new.id); return new; end';
  create trigger moved before insert or update on t for each row execute function moved();
  create function reset() returns void language sql as $$
    delete from b; delete from a; delete from log; delete from p; delete from t; insert into t values (1, 1);
    insert into a values (1, 1, 1, '1'), (2, 2, 2, '2'); insert into b values (1, 1, false), (2, 1, true); insert into p values (1, 1), (2, 2);
    insert into c values (1) $$;
  create view dump as select array(select a::text from a union all select 'b' || b from b union all select 'l' || n from log
    union all select 'p' || p from p union all select 't' || t from t order by 1)`;

/** Each `#` stands for 1, 2 or 3. */
const SQL = `select * from a where id = #
  select id, n from a where name = '#' or m = #
  select id, m as x from a order by x desc, id limit 1
  select twice from a where id in (#, '0#')
  select count(*) from a where id = any('{#,#}') and not n = #
  select to_json(x) from a x where id = #.0
  select id from a x (m, id) where id = #
  select a.id from a left join b on b.a = a.id and a.id = # where b.id is null
  select flag from a join b on b.a = a.id where a.id = #
  select n from a join b using (id) where flag = 'yes'
  select (select count(*) from b where a = a.id) from a where id = #
  select * from v where id = #
  select id from a where id = # for update
  select id from (select * from a) x where id = # for share
  select n from p1 union select n from log where n = #
  select * from t where n = #
  select peek(#)
  select give(#)
  select shifted(#)
  select selected(#)
  select shadowed(#)
  select dynamic()
  select pg_advisory_xact_lock(#)
  select pg_advisory_xact_lock_shared(0 + #)
  call wipe(#)
  do 'begin perform give(#); end'
  insert into a values (#, #, #, '#')
  insert into a (id, name) values (# + 2, '#') returning id
  insert into a (id, m) values (#, #) on conflict (id) do update set m = a.m * 2 + excluded.m
  insert into b values (#, #)
  insert into b values (1#, #, false) on conflict do nothing
  insert into log (n) values (#), (#)
  insert into log (n) select # where not exists (select from log where n = #)
  insert into t values (#, #)
  update a set n = n + # where id = #
  update a set m = m + # where id = #
  update a set m = m + # where id = # returning m
  update a set id = # where id = #
  update a set name = '#' where m = #
  update b set flag = not flag, a = # where id = #
  update b set flag = true from a where a.id = b.a and m = #
  update p set id = # where id = #
  update t set id = #
  delete from a where id = #
  delete from b where a is null or a = #
  with a as (delete from b where id = # returning id) insert into log (n) select id from a`.split(/\n\s*/);

const REDIS = `get|k#
  set|k#|#|NX
  incr|k#
  mget|k#|k#
  mset|k#|#|k#|#
  del|k#|h
  rename|k#|k#
  copy|k#|k#|REPLACE
  keys|k#*
  dbsize
  flushdb
  hget|h|#
  hset|h|#|#|#|#
  hdel|h|#|#
  hlen|h
  lpush|l#|#
  rpoplpush|l#|l#
  sort|l#|GET|k*
  eval|return redis.call('get', KEYS[1])|1|k#
  eval|local key = KEYS[2] return redis.call('incr', key)|2|k#|k#
  eval|local key = KEYS[1] key = KEYS[2] return redis.call('incr', key)|2|k#|k#
  eval|for i, key in ipairs(KEYS) do redis.call('set', key, ARGV[1]) end|2|k#|k#|#
  eval|return redis.call('incr', 'k' .. ARGV[1])|0|#
  eval|return redis.call('del', unpack(KEYS))|2|k#|k#
  eval|local call = redis.call return call('del', 'k#')|0`.split(/\n\s*/);

type Pair = readonly [string, string];

function pairsOf(templates: readonly string[], count: number): Promise<readonly Pair[]> {
  const statement = fc
    .tuple(fc.constantFrom(...templates), fc.iterator(fc.constantFrom('1', '2', '3')))
    .map(([text, numbers]) => text.replaceAll('#', () => numbers.next().value));
  return fc.sample(fc.tuple(statement, statement), { numRuns: count, plugins: [fc.unbiased()] });
}

const CLIENTS = {
  postgres: `const [own, first, second] = [await connect(), await connect(), await connect({ lock_timeout: 1 })];
    const send = (db, sql) => db.query(sql).then((r) => [r.rowCount, r.rows.map((row) => JSON.stringify(row)).sort()], (e) => e.code);
    const dumpAndReset = async () => (await own.query('table dump; select reset()'))[0].rows;
    async function blocks(a, b) {
      await own.outcome('begin;' + a);
      const code = await second.outcome('begin;' + b);
      await Promise.all([own.query('rollback'), second.query('rollback')]);
      return code === '55P03';
    }`,
  redis: `const [own, first, second] = [connectRedis(), connectRedis(), connectRedis()];
    const send = (db, line) => db.call(...line.split('|')).catch(String);
    const dumpAndReset = () => own.pipeline().mget('k1', 'k2', 'k3').hmget('h', 1, 2, 3).dump('l1').dump('l2').dump('l3')
      .flushdb().mset('k1', 1, 'k2', 2).hset('h', 1, 1).lpush('l1', 1).exec();
    const blocks = () => false;`,
};

async function observe(kind: keyof typeof CLIENTS, client: string) {
  const database = kind === 'redis' ? redis({ settings: { appendonly: false } }) : postgres({ init });
  const scenario = databaseScenario(database, { client }, { healMs: 3_600_000 });
  const { result, observations, violation } = await simulate(
    scenario,
    { seed: 1 },
    { narrate: false, keepAccesses: true },
  );
  expect(violation).toBeUndefined();
  return { accesses: result.accessLog.accesses, observations };
}

/** Runs each pair in both orders. The model sees only the first order. */
async function compare(kind: keyof typeof CLIENTS, pairs: readonly Pair[]) {
  const { accesses, observations } = await observe(
    kind,
    `${CLIENTS[kind]}
    await dumpAndReset();
    for (const [a, b] of ${JSON.stringify(pairs)}) {
      const forward = [await send(first, a), await send(first, b), await dumpAndReset()];
      const backward = [...[await send(second, b), await send(second, a)].reverse(), await dumpAndReset()];
      observe({ type: 'pair', differs: JSON.stringify(forward) !== JSON.stringify(backward), blocks: await blocks(a, b) });
    }`,
  );
  const seen = accesses.filter(({ session }) => session === 'client#2');
  const locking = accesses.filter(({ text }) => text.startsWith('begin;'));
  const outcomes = observations.filter(({ type }) => type === 'pair');
  const conflictAt = (list: Access[], index: number) => conflicts(list[2 * index], list[2 * index + 1]);
  return pairs.map((pair, index) => {
    const [{ differs, blocks }, isConflict] = [outcomes[index], conflictAt(seen, index)];
    return { pair, differs, isConflict, isMissed: (differs && !isConflict) || (blocks && !conflictAt(locking, index)) };
  });
}

const INDEPENDENT: Record<keyof typeof CLIENTS, readonly Pair[]> = {
  postgres: [
    ['insert into log (n) values (1)', 'insert into log values (default, 1)'],
    ['insert into log (n) values (1)', 'select * from log where n = 2'],
    ['update a set n = 0 where id = 1', 'delete from a where id = 2'],
    ['update a set n = 0 where id = 1', 'select name from a'],
    ['update a set n = 0 where id = 1', `select * from a where name = '2'`],
    ['update a set n = 0 where id = 1', 'insert into b values (3, 1)'],
    ['update a set m = m + 1 where id = 1', 'update a set m = m - 2 where id = 1'],
    ['update a set n = 0 where m = 9', 'update a set n = 1 where m = 9'],
    ['select flag from a join b on b.a = a.id where a.id = 1', 'insert into b values (3, 2)'],
    ['update p set n = 0', 'select id from p1'],
    ['select give(1)', 'select peek(2)'],
    [`do 'begin perform give(1); end'`, 'insert into t values (2, 2)'],
    ['select * from v', 'insert into log (n) values (1)'],
    [`select pg_advisory_xact_lock(hashtext('a'))`, `select pg_advisory_xact_lock(hashtext('b'))`],
    ['listen a', `select pg_notify('b', '')`],
  ],
  redis: [
    ['get|k1', 'mget|k1|k2'],
    ['hset|h|1|2', 'hget|h|2'],
    ['keys|l*', 'del|k1'],
    [`eval|return redis.call('get', KEYS[1])|1|k1`, 'get|k1'],
    [`eval|local key = KEYS[1] return redis.call('del', key)|1|k1`, 'get|k2'],
    [
      `eval|for _, key in ipairs(KEYS) do redis.call('get', key) end for _, key in ipairs(KEYS) do redis.call('del', key) end|2|k1|k3`,
      'get|k2',
    ],
    [`eval|local call = redis.call return call('del', KEYS[1]) -- redis.call('del', 'k2')|1|k1`, 'get|k2'],
  ],
};

/** Conflicts that few random pairs reach. */
const RARE: readonly Pair[] = [
  ['update a set n = 0 where id = 1', `insert into a (id, name) values (3, '1')`],
  ['update a set n = 0 where id = 1', 'insert into a values (1) on conflict do nothing'],
  ['update a set m = m + 1 where id = 1 returning m', 'update a set m = m + 1 where id = 1 returning m'],
  ['update a set n = n + 2 where id = 1', 'update a set n = n + 3 where id = 1'],
  ...['shifted', 'selected', 'shadowed'].map((name): Pair => [`select ${name}(1)`, 'select peek(2)']),
  ['insert into t values (1, 2)', 'select * from t where n = 3'],
  ['select n from p1', 'update p set id = 2 where id = 1'],
  ['select from c', 'update p set id = 2 where id = 1'],
  ['select count(*) from p2', 'update p set id = id + 1'],
];

/** Each script writes `k2`, although it seems to use only `k1`. */
const HIDDEN_KEYS: readonly Pair[] = [
  `eval|KEYS[1] = 'k2' return redis.call('incr', KEYS[1])|1|k1`,
  `eval|table.remove(KEYS, 1) return redis.call('incr', KEYS[1])|2|k1|k2`,
  `eval|local KEYS = ARGV return redis.call('incr', KEYS[1])|1|k1|k2`,
  `eval|local function key() return 1, 'k2', 5 end return redis.call('mset', KEYS[1], key())|1|k1`,
  `eval|local rcall = redis.call return rcall('incr', 'k' .. 2)|1|jobs:k1`,
  `eval|return _G['red' .. 'is'].call('incr', 'k2')|1|k1`,
  `eval|local function raise(key) return redis.call('incr', key) end local key = KEYS[1] return raise('k2')|1|k1`,
  `eval|return pcall(redis.call, 'incr', 'k2')|1|k1`,
].map((script): Pair => [script, 'get|k2']);

describe.skipIf(!hasDatabases)('what a statement touches', () => {
  test.each([
    ['postgres', SQL],
    ['redis', REDIS],
  ] as const)('on %s, the order of statements without a conflict makes no difference', async (kind, templates) => {
    const results = await compare(kind, [
      ...INDEPENDENT[kind],
      ...(kind === 'postgres' ? RARE : HIDDEN_KEYS),
      ...(await pairsOf(templates, sized(150, 3000))),
    ]);
    expect(results.filter(({ isMissed }) => isMissed)).toEqual([]);
    expect(results.slice(0, INDEPENDENT[kind].length).filter(({ isConflict }) => isConflict)).toEqual([]);
    expect(results.some(({ differs }) => differs)).toBe(true);
  });

  const summary = ({ touches }: Access): string =>
    [...new Set(touches.map(({ mode, name, kind }) => `${mode} ${name || kind}`))].join();

  test('a transaction reads at its snapshot and writes at its commit, and the unknown touches anything', async () => {
    const expected = [
      ['begin isolation level repeatable read', ''],
      ['select from t', 'read t,read p'],
      ['select from p1', 'read p'],
      ['insert into log default values; notify news', 'insert log,write news'],
      ['commit', 'insert log,write news'],
      ['listen news', 'read news'],
      ['select from missing', 'read anything'],
      ['nonsense', 'write anything'],
      [`select ${'1+'.repeat(50_000)}1`, 'write anything'],
      ['create table late (n int)', 'write anything'],
      ['insert into late values (1)', 'insert late'],
      [`set local app.a = 1; set timezone = 'UTC'; select set_config('app.b', '1', true)`, ''],
      [
        `set app.a = 1; select set_config('app.b', current_setting('app.a'), false)`,
        'write app.a,read app.a,write app.b',
      ],
      [`select nextval('log_id_seq'), lastval()`, 'write a sequence,read anything'],
      ['set search_path = public', 'write search_path'],
      ['table t', 'read t,read search_path'],
    ];
    const { accesses } = await observe(
      'postgres',
      `const db = await connect(); for (const [sql] of ${JSON.stringify(expected)}) await db.outcome(sql);`,
    );
    expect(accesses.map(summary)).toEqual(expected.map(([, touches]) => touches));
    expect(accesses[2].transaction).toEqual({ first: accesses[0].id, last: accesses[4].id, outcome: 'committed' });
  });

  test('EXEC runs the queued commands, and scripts are known by their hash', async () => {
    const { accesses } = await observe(
      'redis',
      `const db = connectRedis();
      await db.watch('w');
      await db.multi().setex('k', 2, 'v').publish('news', '').exec();
      await db.evalsha(await db.script('load', 'redis.call("set", KEYS[1], 1, "PX", ARGV[1])'), 1, 'lock', 50);
      await db.set('lock', 2, 'PX', 50, 'NX');
      await db.psubscribe('ne*');`,
    );
    expect(accesses.map(summary)).toEqual([
      'read w',
      '',
      '',
      '',
      'write k,write news,read w',
      '',
      'write lock',
      'write lock',
      'read ne',
    ]);
    expect(accesses.flatMap(({ expiry }) => expiry ?? [])).toEqual([
      { key: 'k', afterMs: 2000 },
      { key: 'lock', afterMs: 50 },
    ]);
    expect(conflicts(accesses[4], accesses.at(-1))).toBe(true);
  });
});
