import { describe, expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres } from '../../database/databases.js';
import { entriesIn, NEXT_TURN, report, TURNS } from './service.fixture.js';

const SCHEMA = `${TURNS} CREATE TABLE mistakes (); CREATE TABLE seen AS SELECT 0 AS at;`;
const MISTAKE = "await pool.query('INSERT INTO mistakes DEFAULT VALUES')";
const RAISE = "await pool.query('UPDATE turns SET n = $1', [(await turn('TABLE turns')) + 1])";
/** Its first holder forgets the lock, although the second one waits for it. */
const mutex = (isFixed: boolean): string => `let tail;
  async function handle() {
    const [before, { promise, resolve }] = [tail, Promise.withResolvers()];
    tail = promise;
    await before;
    ${RAISE};
    if (${!isFixed} || tail === promise) tail = undefined;
    resolve();
  }`;

const run = (code: string, options = {}, files = {}) =>
  report(code, { db: postgres({ init: SCHEMA }) }, 1, options, files);

describe.skipIf(!hasDatabases)('two interruptions', () => {
  test('find a bug that needs both requests to stop halfway', async () => {
    const text = await run(`async function handle() {
      const turns = [${NEXT_TURN}, ${NEXT_TURN}, ${NEXT_TURN}, ${NEXT_TURN}];
      if (turns.join() === '3,4,7,8') ${MISTAKE};
    }`);
    expect(entriesIn(text), text).toEqual(['send + send: mistakes']);
    expect(text).toMatch(/this was delayed +\|[^]*\| -- .*this was delayed too/);
  });

  test('come first at reads and writes, and not among many statements that only overwrite', async () => {
    const overwrites = Array.from(
      { length: 12 },
      (_, n) => `await pool.query('UPDATE seen SET at = 1 WHERE ${n} < ${'1 + '.repeat(n)}1');`,
    );
    const text = await run(`async function handle() {
      ${overwrites.join('')}
      await pool.query('UPDATE turns SET n = n + 1');
      if ((await turn('TABLE turns')) < 2 || (await turn('SELECT count(*)::int n FROM mistakes')) > 0) return;
      ${MISTAKE};
    }`);
    expect(entriesIn(text), text).toEqual(['send + send: mistakes']);
    expect(text.match(/FROM mistakes/g), text).toHaveLength(2);
  });
});

describe.skipIf(!hasDatabases)('three requests', () => {
  test('find a lock that the third one does not wait for, and the fix passes', async () => {
    const text = await run(mutex(false));
    expect(entriesIn(text), text).toEqual(['send + send + send: turns.n']);
    expect(text).toMatch(/send: GET \/ on api +\| send: GET \/ on api +\| send: GET \/ on api/);
    expect(await run(mutex(true))).toMatch(
      /^0 failures and 0 warnings[^]*tried 1 of 1 conflicting triple, with \d+ of/,
    );
  });

  test.each([
    ['two whole requests run inside the first', '1,6'],
    ['the third runs while both others wait, and they go on in their order', '2,6'],
  ])('find a bug for which %s', async (_, turns) => {
    const text = await run(`async function handle() {
      if ([${NEXT_TURN}, ${NEXT_TURN}].join() === '${turns}') ${MISTAKE};
    }`);
    expect(entriesIn(text), text).toEqual(['send + send + send: mistakes']);
  });

  test('find a retry that does not check the version again, and the fix passes', async () => {
    const retrying = (retry: string): string => `async function handle(response) {
      const raise = async (sql, reads = 1) => {
        for (let n = 1; n < reads; n++) await turn('TABLE turns');
        return (await pool.query(sql, [await turn('TABLE turns')])).rowCount;
      };
      const checked = 'UPDATE turns SET n = $1 + 1 WHERE n = $1';
      if (!(await raise(checked)) && !(await raise(${retry}, 3))) response.statusCode = 409;
    }`;
    const text = await run(retrying("'UPDATE turns SET n = $1 + 1'"));
    expect(entriesIn(text), text).toEqual(['send + send + send: turns.n']);
    expect(await run(retrying('checked'))).toMatch(/^0 failures and 0 warnings/);
  });

  test('find a stale value in memory that only a later request shows', async () => {
    const code = `let cached;
      async function handle(response) {
        if (response.req.url === '/read') return void response.write(String((cached ??= await turn('TABLE turns'))));
        await pool.query('UPDATE turns SET n = 1');
        cached = undefined;
      }`;
    const files = {
      'api.test.mjs': `import { simulateServers } from 'orrery/vitest';
        const read = async () => (await fetch('http://api/read')).text();
        simulateServers('api', { operations: { read, write: () => fetch('http://api/write') } });`,
    };
    const text = await run(code, { operations: { read() {}, write() {} } }, files);
    expect(entriesIn(text), text).toEqual(['read + read + write: responses']);
  });

  test('find a limit that only three different operations exceed, and name a triple that was left out', async () => {
    const code = `async function handle(response) {
      const who = response.req.url;
      if (who === '/raise') return void ${NEXT_TURN};
      if ((await turn('SELECT count(*)::int n FROM uses')) >= 2) response.statusCode = 410;
      else await pool.query('INSERT INTO uses VALUES ($1) ON CONFLICT DO NOTHING', [who]);
    }`;
    const names = ['raise', 'ann', 'bob', 'cy'];
    const files = {
      'api.test.mjs': `import { simulateServers } from 'orrery/vitest';
        simulateServers('api', { operations: { ${names.map((name) => `${name}: () => fetch('http://api/${name}')`).join()} } });`,
    };
    const db = postgres({ init: `${TURNS} CREATE TABLE uses (who text PRIMARY KEY)` });
    const operations = Object.fromEntries(names.map((name) => [name, () => undefined]));
    const text = await report(code, { db }, 1, { operations }, files);
    expect(entriesIn(text), text).toContain('ann + bob + cy: uses');
    expect(text).toMatch(/tried 5 of 11 conflicting triples.*\n.*--only '\w+ \+ \w+ \+ \w+'/);
  });

  test('find a lock in memory that a conflict leaves taken', async () => {
    const text = await run(`let holders = 0;
      async function handle(response) {
        if (holders++ > 0) return void (response.statusCode = 423);
        ${RAISE};
        holders--;
      }`);
    expect(entriesIn(text), text).toEqual(['send + send + send: responses']);
  });

  test('may lose conflicts, or find the stock used up', async () => {
    const text = await run(`async function handle(response) {
      const n = await turn('TABLE turns');
      const { rowCount } = await pool.query('UPDATE turns SET n = n + 1 WHERE n = $1 AND n < 2', [n]);
      if (rowCount === 0) response.statusCode = 409;
    }`);
    expect(text).toMatch(/^0 failures and 0 warnings[^]*tried 1 of 1 conflicting triple/);
  });

  test("do not repeat a pair's finding, whether it is accepted or not", async () => {
    const code = `async function handle() { ${RAISE}; }`;
    const entries = entriesIn(await run(code));
    expect(entries).toEqual(['send + send: turns.n']);
    expect(await run(code, { accept: entries })).toMatch(/^0 failures and 0 warnings/);
  });
});
