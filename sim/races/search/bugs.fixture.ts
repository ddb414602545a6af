// One small service for each kind of race. `isFixed` selects the correct version.
import type { Service } from '../../database/database.fixture.js';

export interface Bug extends Service {
  readonly needsFaults?: boolean;
}

export const SCHEMA = `
  create table counters (id int primary key, n int); insert into counters values (1, 0), (2, 0);
  create table items (id serial primary key, state text, until timestamptz);`;

/** What the routes can use besides `isFixed`. */
export const HELPERS = `
  const get = async (id, run = query) => (await run('select n from counters where id = $1', id))[0].n;
  const set = (id, n, run = query) => run('update counters set n = $2 where id = $1', id, n);
  const add = (id, n, run = query) => run('update counters set n = n + $2 where id = $1', id, n);
  const every = async (ms, work) => { for (;;) await work(), await sleep(ms); };
  routes.get = (id) => get(id);
  let memory;`;

const both = (first: string, second = first): string =>
  `await Promise.all([call('${first}', 1), call('${second}', 2)]);`;
/** The search also crashes the server, so the retry waits until it is back. */
const withRetry = (name: string): string =>
  `await call('${name}').catch(() => sleep(2000).then(() => call('${name}')));`;
const counts = (n: number): string => `assert.equal(await call('get', 1), ${n});`;
const RAISE = 'raise: async () => (isFixed ? add(1, 1) : set(1, (await get(1)) + 1))';

export const BUGS: Readonly<Record<string, Bug>> = {
  'a lost update': { routes: RAISE, client: both('raise') + counts(2) },
  'a request that starts after the other has ended': {
    routes: RAISE,
    client: `await Promise.all([call('raise'), sleep(700).then(() => call('raise'))]);${counts(2)}`,
  },
  'slow requests beside a standby that waits for a lock': {
    routes: `${RAISE}, slow: () => sleep(100).then(routes.raise)`,
    background: `for (const _ of 'ab') (await connect()).query('select pg_advisory_lock(1)');`,
    client: both('slow') + counts(2),
  },
  'two requests that are far apart among ten': {
    routes: `${RAISE}, pick: (n) => (n % 5 === 0 ? routes.raise() : get(2))`,
    client: `await Promise.all(Array.from({ length: 10 }, (_, n) => call('pick', n)));${counts(2)}`,
  },
  'a workload that only some seeds draw': {
    routes: RAISE,
    client: `const isRace = Math.random() < 0.7;
      await Promise.all([call('raise'), call(isRace ? 'raise' : 'get', 2)]);
      if (isRace) ${counts(2)}`,
  },
  'two statements that check and insert': {
    routes: `create: () => query(isFixed ? 'insert into items (id) values (1) on conflict do nothing'
        : "insert into items (state) select 'new' where not exists (select from items)"),
      list: () => query('select from items')`,
    client: `${both('create')} assert.equal((await call('list')).length, 1);`,
  },
  'locks in opposite orders': {
    routes: `move: (from) => transaction(async (run) => { for (const id of isFixed ? [1, 2] : [from, 3 - from]) await add(id, 1, run); })`,
    client: both('move'),
  },
  'a pool that three requests exhaust': {
    poolSize: 3,
    routes: 'nest: () => transaction(async (run) => [await get(1, run), await get(2, isFixed ? run : query)])',
    client: `await Promise.all([1, 2, 3].map(() => call('nest')));`,
  },
  'a reader that needs two other requests': {
    routes: `flip: () => transaction(async (run) => [await add(1, 1, run), await add(2, 1, run)]),
      gap: async () => isFixed ? (await query('select max(n) - min(n) as n from counters'))[0].n : -(await get(1)) + (await get(2))`,
    client: `assert((await Promise.all([call('flip'), call('flip'), call('gap')]))[2] < 2);`,
  },
  'a stale value in a cache in memory': {
    routes: `async read() { if (memory !== undefined) return memory; const n = await get(1); return isFixed ? (memory ??= n) : (memory = n); },
      async write() { await set(1, 5); memory = 5; }`,
    client: `${both('write', 'read')} assert.equal(await call('read'), 5);`,
  },
  'a stale value in Redis': {
    hasRedis: true,
    routes: `async read() { if (!(await redis.exists('n'))) await redis.set('n', await get(1), ...(isFixed ? ['NX'] : [])); return redis.get('n'); },
      async write() { await redis.incr('writes'); await set(1, 5); await redis.set('n', 5); }`,
    client: `${both('write', 'read')} assert.equal(await call('read'), '5');`,
  },
  'a command between two others on a shared connection': {
    hasRedis: true,
    routes: `open: () => redis.set('session', 1),
      async view() { await redis.incr('hits'); await get(1); return (await redis.get('session')) && redis.set('session', 2, ...(isFixed ? ['XX'] : [])); },
      async leave() { await redis.incr('hits'); await get(1); await get(2); await redis.del('session'); }`,
    client: `await call('open'); ${both('view', 'leave')} assert.equal(await call('view'), null);`,
  },
  'a mutex that the other replica does not see': {
    hasTwoReplicas: true,
    routes: `${RAISE}, guarded: () => (memory = Promise.resolve(memory).then(routes.raise))`,
    client: both('guarded') + counts(2),
  },
  'a variable that the requests of one replica share': {
    hasTwoReplicas: true,
    routes: 'async echo(id) { memory = id; await set(1, id); return isFixed ? id : memory; }',
    client: `assert.deepEqual(await Promise.all([call('echo', 1), call('echo', 2)]), ['1', '2']);`,
  },
  'a lock that expires': {
    hasRedis: true,
    routes: `${RAISE}, async locked() {
      while (!(await redis.set('lock', 1, 'PX', 4000, 'NX'))) await sleep(20);
      await routes.raise(), await redis.del('lock');
    }`,
    client: both('locked') + counts(2),
  },
  "a late release of another request's lock": {
    hasRedis: true,
    routes: `async locked(id) {
      if (!(await redis.set('lock', id, 'PX', 2000, 'NX'))) return;
      const startMs = Date.now();
      await get(1);
      assert((await redis.get('lock')) === id || Date.now() - startMs > 1500, 'AssertionError');
      await get(2);
      await (isFixed ? redis.eval("return redis.call('GET', KEYS[1]) == ARGV[1] and redis.call('DEL', KEYS[1])", 1, 'lock', id) : redis.del('lock'));
    }`,
    client: both('locked'),
  },
  'a key that expires between two commands': {
    hasRedis: true,
    routes: `fill: () => redis.set('page', 'text', 'EX', 4),
      read: async () => ((await redis.exists('page')) ? ((await redis.get('page')) ?? isFixed) : 'text')`,
    client: `await call('fill'); assert(await call('read'));`,
  },
  'a write that nobody awaits': {
    routes: 'async save() { const saved = set(1, 1); if (isFixed) await saved; await get(2); }',
    client: `await call('save'); ${counts(1)}`,
  },
  'a job that is queued before the commit': {
    hasRedis: true,
    routes: `async order() {
      await transaction(async (run) => [await set(2, 1, run), isFixed || (await redis.lpush('jobs', 1))]);
      if (isFixed) await redis.lpush('jobs', 1);
    }`,
    background: `for (const own = redis.duplicate(); ; ) await own.brpop('jobs', 0), await sleep(15), await set(1, await get(2));`,
    client: `await call('order'); await sleep(5000); ${counts(1)}`,
  },
  'two pollers that claim one row': {
    routes: `order: () => query("insert into items (state) values ('new')")`,
    background: `for (const startMs of [0, 500]) sleep(startMs).then(() => every(1000, async () => {
      for (const { id } of await query("select id from items where state = 'new'"))
        if ((await query("update items set state = 'done' where id = $1 and (state = 'new' or $2) returning id", id, !isFixed))[0]) await add(1, 1);
    }));`,
    client: `await call('order'); await sleep(6000); ${counts(1)}`,
  },
  'a request in the middle of a later flush': {
    routes: 'count: () => add(2, 1)',
    background: `every(2000, async () => { const n = await get(2); if (n !== 0) await add(1, n), await (isFixed ? add(2, -n) : set(2, 0)); });`,
    client: `await call('count'); await call('count'); await sleep(9000); ${counts(2)}`,
  },
  'a poller that skips a late commit': {
    routes: `send: () => transaction(async (run) => [isFixed && (await add(2, 0, run)), await run('insert into items default values')])`,
    background: `every(700, async () => { for ({ id: memory } of await query('select id from items where id > $1 order by id', memory ?? 0)) await add(1, 1); });`,
    client: `await call('send'); ${both('send')} await sleep(6000); ${counts(3)}`,
  },
  'a lease in a row that expires': {
    routes: `order: () => query("insert into items (state, until) values ('new', now())")`,
    background: `for (const startMs of [0, 250]) sleep(startMs).then(() => every(500, async () => {
      for (const { id } of await query("update items set until = now() + interval '2 s' where state = 'new' and until <= now() returning id"))
        if ((await query("update items set state = 'done' where id = $1 and (state = 'new' or $2) returning id", id, !isFixed))[0]) await add(1, 1);
    }));`,
    client: `await call('order'); await sleep(10_000); ${counts(1)}`,
  },
  'a retry after a commit whose reply was lost': {
    needsFaults: true,
    routes: 'pay: () => transaction((run) => (isFixed ? set : add)(1, 1, run))',
    client: `${withRetry('pay')} ${counts(1)}`,
  },
  'a crash between two writes': {
    needsFaults: true,
    routes: `async move() {
      if (isFixed) return query('update counters set n = 1');
      for (const id of [1, 2]) await set(id, 1).catch(() => set(id, 1));
    }`,
    client: `await call('move').catch(() => sleep(2000)); assert.equal(await call('get', 1), await call('get', 2));`,
  },
  'a notification that nobody hears': {
    needsFaults: true,
    routes: `raise: () => query("update counters set n = 1 returning pg_notify('n', '1')"), known: () => memory`,
    background: `every(100, async () => {
      const own = (await connect()).on('notification', () => (memory = 1));
      await own.query('listen n');
      if (isFixed || memory === undefined) memory = (await get(1)) || memory || 0;
      await new Promise((done) => own.on('error', done));
    });`,
    client: `${withRetry('raise')} await sleep(5000); assert.equal(await call('known'), 1);`,
  },
};
