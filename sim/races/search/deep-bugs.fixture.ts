// Services whose races need two interruptions, three requests, or no database. `isFixed` selects the correct version.
import type { Bug } from './bugs.fixture.js';

export interface DeepBug extends Bug {
  /** What the cause must say. */
  readonly cause: RegExp;
  /** Set if it has three requests or no statements, but one interruption is enough. */
  readonly isShallow?: true;
}

const all = (...calls: string[]): string =>
  `const results = await Promise.all([${calls.map((one, index) => `call('${one}', ${index + 1})`).join()}]);`;
const counts = (n: number): string => `assert.equal(await call('get', 1), ${n});`;

/** `handler` wraps a route in harmless work, as a real service has. */
const handlerWith = (harmless: string): string => `
  const { readFile, writeFile, rename } = load('fs/promises');
  function handler(work) {
    return async (id) => {
      for (const n of [1, 2, 3, 4]) await ${harmless};
      const result = await work(Number(id));
      for (const n of [5, 6]) await ${harmless};
      return result;
    };
  }
  let tail, flight, users = 0;
  /** The bug: the first holder forgets the mutex, although a second one waits for it. */
  async function locked(work) {
    const [before, { promise, resolve }] = [tail, Promise.withResolvers()];
    tail = promise;
    await before;
    try {
      return await work();
    } finally {
      if (!isFixed || tail === promise) tail = undefined;
      resolve();
    }
  }`;

/** Like a session lookup, the harmless statements conflict too. */
const withDatabase = {
  init: 'create table visits as select now() as seen_at, 0 as n',
  background: `${handlerWith(`query(['select $1::int', 'select $1::int, * from visits', 'update visits set seen_at = now() where n < $1'][n < 4 ? n - 1 : 0], n)`)}
    routes.get = handler(routes.get);`,
};
const inMemory = {
  hasNoDatabase: true,
  background: handlerWith("call('setting', n)"),
  outside: `setting: (n) => n, rate: () => 1, read: () => state.n ?? 0, write: (n) => void (state.n = Number(n)),
    token: () => (state.tokens = (state.tokens ?? 0) + 1)`,
};

export const DEEP_BUGS: Readonly<Record<string, DeepBug>> = {
  'two requests that both back off': {
    ...withDatabase,
    routes: `claim: handler(async (id) => {
      if (isFixed) return (await query('update counters set n = 1 where id = 1 and n = 0 returning n')).length;
      await set(id, 1);
      if ((await get(3 - id)) === 0) return 1;
      await set(id, 0);
      return 0;
    })`,
    client: `${all('claim', 'claim')} assert(results.includes(1));`,
    cause: /^Cause: a race[^]*B ran while A waited .*, and then A ran while B waited/,
  },
  'a reader that checks a version around a write in progress': {
    ...withDatabase,
    routes: `write: handler(async () => { await add(1, 1); await query("insert into items (state) values ('a')"); await query("insert into items (state) values ('b')"); await add(1, 1); }),
      read: handler(async () => {
        const version = await get(1);
        const [{ count: a }] = await query("select count(*)::int from items where state = 'a'");
        const [{ count: b }] = await query("select count(*)::int from items where state = 'b'");
        if (version % 2 === 1) return true;
        // An odd version means a write in progress, but so does any other change of it.
        const after = await get(1);
        return a === b || (isFixed ? after !== version : after === version + 2);
      })`,
    client: `${all('read', 'write')} assert(results[0]);`,
    cause: /^Cause: a race[^]*, and then/,
  },
  'a mutex that is forgotten while a second request waits for it': {
    ...withDatabase,
    routes: 'raise: handler(() => locked(async () => set(1, (await get(1)) + 1)))',
    client: all('raise', 'raise', 'raise') + counts(3),
    cause: /^Cause: a race on counters[^]*, and then [^]*A: api[^]*B: api[^]*C: api/,
  },
  'a retry that no longer checks the version': {
    ...withDatabase,
    routes: `raise: handler(async () => {
      for (let attempt = 0; ; attempt++) {
        const n = await get(1);
        if (attempt === 1 && !isFixed) return set(1, n + 1);
        if ((await query('update counters set n = $1 + 1 where id = 1 and n = $1 returning n', n))[0]) return;
      }
    })`,
    client: all('raise', 'raise', 'raise') + counts(3),
    cause: /^Cause: a race on counters[^]*, and then [^]*C: api/,
  },
  'three requests that each see only themselves': {
    ...withDatabase,
    routes: `join: handler((id) => transaction(async (run) => {
      if (isFixed) await add(1, 0, run);
      const [{ count }] = await run('select count(*)::int from items');
      if (count === 0) await run("insert into items (state) values ('first')");
    })), list: handler(() => query('select from items'))`,
    client: `${all('join', 'join', 'join')} assert((await call('list')).length < 3);`,
    cause: /^Cause: a race[^]*, and then [^]*C: api/,
  },
  'a value that changes and changes back, between three routes': {
    ...withDatabase,
    routes: `up: handler(() => transaction(async (run) => [await add(1, 1, run), await add(2, 1, run)])),
      down: handler(() => transaction(async (run) => [await add(1, -1, run), await add(2, -1, run)])),
      read: handler(async () => {
        if (isFixed) return (await query('select max(n) = min(n) as ok from counters'))[0].ok;
        const [before, other, after] = [await get(1), await get(2), await get(1)];
        return before !== after || before === other;
      })`,
    client: `${all('up', 'down', 'read')} assert(results[2]);`,
    cause: /^Cause: a race[^]*, and then [^]*C: api/,
  },
  'three routes that each leave if another stays': {
    ...withDatabase,
    routes: `leave: handler(async (id) => transaction(async (run) => {
        if (isFixed) await add(1, 0, run);
        if ((await run('select from items')).length === 0) await run('insert into items (state) values ($1)', id);
      })), one: (id) => routes.leave(id), two: (id) => routes.leave(id), list: handler(() => query('select from items'))`,
    client: `${all('leave', 'one', 'two')} assert((await call('list')).length < 3);`,
    cause: /^Cause: a race[^]*, and then [^]*C: api/,
  },
  'a lock in Redis that a refused request releases': {
    isShallow: true,
    ...withDatabase,
    hasRedis: true,
    routes: `pay: handler(async () => {
      const isMine = await redis.set('lock', 1, 'NX');
      if (isMine && (await get(1)) === 0) await add(1, 1);
      if (isMine || !isFixed) await redis.del('lock');
    })`,
    client: all('pay', 'pay', 'pay') + counts(1),
    cause: /^Cause: a race[^]*C: api/,
  },
  'a balance in memory around an outside call': {
    isShallow: true,
    ...inMemory,
    routes: `raise: handler(async () => {
      const before = memory ?? 0;
      const rate = await call('rate');
      memory = (isFixed ? (memory ?? 0) : before) + rate;
    }), total: () => memory`,
    client: `${all('raise', 'raise')} assert.equal(await call('total'), 2);`,
    cause: /^Cause: a race\. B ran while A waited for GET \/rate to outside \(api\.mjs:\d+\)\.\n/,
  },
  'a token that is saved after its refresh is forgotten': {
    isShallow: true,
    ...inMemory,
    routes: `use: handler(async () => {
      const save = async (token) => (await writeFile('/tmp/token', String(token)), (memory = token));
      if (memory !== undefined) return memory;
      if (isFixed) return (flight ??= call('token').then(save));
      return save(await (flight ??= call('token').finally(() => (flight = undefined))));
    })`,
    client: `${all('use', 'use')} assert.deepEqual(results, [1, 1]);`,
    cause:
      /^Cause: a race\. B ran while A waited for fs\.writeFile \/tmp\/token \(api\.mjs:\d+\)\.\nA waits at .*await writeFile/,
  },
  'a lost update of a file': {
    isShallow: true,
    ...inMemory,
    routes: `reset: () => writeFile('/tmp/n', '0'), total: async () => Number(await readFile('/tmp/n')),
      async step(id) { await writeFile('/tmp/n' + id, String((await routes.total()) + 1)); await rename('/tmp/n' + id, '/tmp/n'); },
      raise: handler((id) => (isFixed ? locked(() => routes.step(id)) : routes.step(id)))`,
    client: `await call('reset'); ${all('raise', 'raise')} assert.equal(await call('total'), 2);`,
    cause: /^Cause: a race\. B ran while A waited for fs\./,
  },
  'a file that is empty while it is written': {
    isShallow: true,
    ...inMemory,
    routes: `save: handler(() => (isFixed ? writeFile('/tmp/new', 'text').then(() => rename('/tmp/new', '/tmp/page')) : writeFile('/tmp/page', 'text'))),
      async view() { await sleep(300); return readFile('/tmp/page', 'utf8'); }`,
    client: `await call('save'); ${all('save', 'view')} assert.equal(results[1], 'text');`,
    cause: /^Cause: a race\. B ran while A waited for fs\.writeFile \/tmp\/page/,
  },
  'a forgotten mutex around outside calls': {
    ...inMemory,
    routes: `raise: handler(() => locked(async () => call('write', (await call('read')) + 1))), total: () => call('read')`,
    client: `${all('raise', 'raise', 'raise')} assert.equal(await call('total'), 3);`,
    cause: /^Cause: a race\. B ran while A waited .*, and then .*C ran while B waited/,
  },
  'a race in memory around an outside call, beside a database': {
    isShallow: true,
    ...withDatabase,
    outside: inMemory.outside,
    routes: `use: handler(async () => (memory ??= isFixed ? call('token') : await call('token')))`,
    client: `${all('use', 'use')} assert.deepEqual(results, [1, 1]);`,
    cause: /^Cause: a race\. B ran while A waited for GET \/token to outside/,
  },
};
