import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';
import { testOperations } from '../../hunt/operations-test.js';
import { simulate, writeProject } from '../../process/simulate.fixture.js';

const SCHEMA = `
  CREATE TABLE items (id int PRIMARY KEY, stock int, version int, paid bool, changed timestamptz);
  CREATE TABLE orders (id serial PRIMARY KEY, token text, created timestamptz DEFAULT now());
  CREATE TABLE lines (id int GENERATED ALWAYS AS IDENTITY, parent int REFERENCES orders, count int);
  CREATE TABLE tags (id serial, name text UNIQUE, uses int DEFAULT 1);
  CREATE TABLE jobs (id serial, route text, count int, worker text);
  CREATE TABLE audit (position bigserial, entry jsonb);
  INSERT INTO items VALUES (1, 3, 0, false)`;

/** Each path is an operation of shop.fixture.js. Also checks that an ordinary run repeats each finding. */
async function search(
  paths: string,
  { env = {}, replicas = 2, marks = {}, setup = 'health', get = 'fetch', port = 80, ...options } = {},
) {
  const names = paths.split(' ');
  const folder = writeProject({
    'shop.mjs': readFileSync('sim/races/operations/shop.fixture.js', 'utf8'),
    'bank.cjs': "require('http').createServer((_, response) => response.end()).listen(80)",
    'shop.test.mjs': `import { simulateServers } from 'orrery/vitest'; import http from 'node:http'; import { expect } from 'vitest';
      const checked = async (url) => expect((await fetch(url)).status).toBe(200);
      const text = async (url) => (await fetch(url)).text();
      const code = async (url) => (await agent(url)).statusCode;
      const nothing = async (url) => void (await agent(url));
      const wrapped = async (url) => ({ status: 200, body: await code(url) });
      const agent = (url) => new Promise((resolve) => http.get(url, (response) => resolve(response.resume())));
      simulateServers('shop', {
        setup: () => fetch('http://api/${setup}').then(() => 'http://api:${port}/'),
        operations: { ${names.map((name) => `'${name}': (url) => ${get}(url + '${name}')`).join()} },
      });`,
  });
  const servers = {
    db: postgres({ init: SCHEMA }),
    ...(env.REDIS && { cache: redis() }),
    api: { module: './shop.mjs', replicas, env },
    bank: { module: './bank.cjs', role: 'sink' },
  };
  const operations = Object.fromEntries(names.map((name) => [name, { run() {}, ...marks }]));
  const place = { file: join(folder, 'shop.test.mjs'), test: 'shop', index: 0 };
  const kept = [];
  const outcome = await testOperations(
    place,
    { servers, operations, ...options },
    0,
    async (failed) => (kept.push(failed), []),
  );
  if (process.env.SHOW) process.stderr.write(`=== ${paths}\n${outcome.report}\n`);
  for (const { scenario, failure } of kept) {
    const { seed, setup: saved, plan, fingerprint, violations, simulatedMs } = failure.result;
    const { result } = await simulate(scenario, { seed, setup: saved, plan, cutAtMs: simulatedMs }, { narrate: false });
    expect(violations).toHaveLength(1);
    expect([result.fingerprint, result.violations]).toEqual([fingerprint, violations]);
  }
  return outcome;
}

const env = { REDIS: 1 };
const one = { replicas: 1 };
const queue = { env: { QUEUE: 1 } };

const once = (ONCE: string, AT_MS: number) => ({ env: { ONCE, AT_MS }, replicas: 1 });
const [NEGATE, AUDIT] = ['UPDATE lines SET count = -count', 'INSERT INTO audit DEFAULT VALUES'];
const every = (JOB: string, EVERY_MS: number, replicas = 1, more = {}) => ({
  env: { JOB, EVERY_MS, ...more },
  replicas,
});
const MARK_PAID = 'UPDATE items SET paid = true WHERE NOT paid AND EXISTS (SELECT FROM lines)';
const BILL = `WITH billed AS (DELETE FROM lines RETURNING count)
  INSERT INTO tags (uses) SELECT sum(count) FROM billed HAVING count(*) > 0`;

/** The entries of a report's `accept` lines. */
function acceptedBy(report: string): string[] {
  return [...report.matchAll(/accept: \['(.*)'\]$/gm)].flatMap(([, list]) => list.split("', '"));
}

async function fails(_name: string, paths: string, options: object, expected: RegExp) {
  const { hasPassed, report } = await search(paths, options);
  expect(report).toMatch(expected);
  expect(hasPassed).toBe(false);
}

async function passes(_name: string, paths: string, options = {}, expected = /^0 failures and 0 warnings/) {
  const { hasPassed, report } = await search(paths, options);
  expect(report).toMatch(expected);
  expect(hasPassed).toBe(true);
}

describe.skipIf(!hasDatabases)('operations', () => {
  test.each([
    ['a double charge', 'pay', { get: 'agent' }, /\+ POST bank\/charges \(cents: 500[^]*on api-1 .* on api-2/],
    [
      'a race within one statement',
      'onlyOrder',
      { replicas: 1 },
      /\+ orders \(token: only[^]*not committed yet[^]*INSERT INTO[^]*INSERT 1, committed/,
    ],
    [
      'a half-finished atomic write',
      'latestParent/1',
      { marks: { atomic: true }, accept: ['* + *'], replicas: 1 },
      /^Interrupted write[^]*- lines/m,
    ],
    [
      'a last item that is sold twice',
      'takeAll',
      one,
      /^Both requests succeeded.*at SELECT items .* and UPDATE items/m,
    ],
    [
      'a stale cache entry beside a harmless one',
      'versionedStock raiseThenRestock',
      { env, ...one },
      /^1 failure[^]*\+ stock:v1 \(value: 3[^]*a later versionedStock reads it/,
    ],
    [
      'a retry after a late reply',
      'charge',
      { faults: {}, ...one },
      /^1 failure[^]*charge delayed: a reply came late[^]*\+ POST bank\/charges[^]*was sent 2 times instead of 1:\n.*after \d+ ms.*idempotency-key.*\n.*after 5\d{3} ms/,
    ],
  ])('finds %s', fails);

  test.each([
    ['row locks', 'lockedOrder/1 lockedOrder/2', { marks: { atomic: true } }],
    ['version columns', 'versionedOrder/1 versionedOrder/2'],
    [
      "PostgreSQL's random(), on a shared boot",
      'draw',
      { ...one, setup: 'draw' },
      /^0 failures and 0 warnings(?![^]*\db)/,
    ],
    ['a Redis lock', 'redisLockedOrder/2', { env }],
    [
      'a versioned cache, on a shared boot',
      'announced/versionedStock restockThenRaise',
      { env, ...one },
      /^0 failures and 0 warnings(?![^]*\db)/,
    ],
  ])('passes %s', passes);

  test('reports the operations and accepted entries that do nothing', async () => {
    const { hasPassed, report } = await search('health missing restock', {
      replicas: 1,
      accept: ['health + missing', 'gone'],
    });
    expect(hasPassed).toBe(false);
    expect(report).toMatch(/health tested nothing.*never reached[^]*missing tested nothing.*always failed: 500/);
    expect(report.match(/matches no finding/g)).toHaveLength(2);
    expect(acceptedBy(report)).toEqual(['health: reaches nothing', 'missing: always fails']);
  });

  test.each(['text', 'code'])('reports an operation that always gets an error, and returns its %s', async (get) => {
    const { report } = await search('missing restock', { ...one, get });
    expect(report).toMatch(/^1 failure[^]*missing tested nothing.*always failed: 500/);
  });
});

describe.skipIf(!hasDatabases)('more operations', { tags: 'long' }, () => {
  test.each([
    ['a lost update', 'order/1', {}, /\+ items \(stock: 2.*\n +- items \(stock: 1[^]*on api-1 .* on api-2/],
    ['a row with the wrong parent', 'latestParent/1', {}, /Race on lines, orders/],
    [
      'a stale cache',
      'cachedStock restock',
      { env, replicas: 1 },
      /^1 failure[^]* and SET stock [^]*\+ stock \(value: 3/,
    ],
    ['a session that comes back', 'view signOut', { env, replicas: 1, setup: 'signIn' }, /view \+ signOut: no serial/],
    ['a race between jobs', 'enqueue/order/1', queue, /Race on items, at [^]*a job on api-1[^]*a job on api-2/],
    ['a race after the response', 'later/order/1', {}, /Race on items/],
    [
      'a race beside a heartbeat',
      'order/1',
      { env: { HEARTBEAT: 1 } },
      /Race on items[^]*change them: items.version\./,
    ],
    ['a race beside a periodic job', 'lineOnce', every(BILL, 11_000), /Race on tags/],
    [
      'a late write beside an unrelated periodic job',
      'lineSoon',
      every('SELECT 1', 1_500, 1, { BUFFER: 1 }),
      /^1 failure and 0 w[^]*Race on lines/,
    ],
    ['a race between the replicas of a periodic job', 'addLine', every('orderLine', 3_000, 2), /Race on items/],
    ['a double click that only a periodic job stops', 'lineUnlessPaid', every(MARK_PAID, 3_000), /Race on lines/],
    [
      'a duplicate job that only a periodic job stops',
      'enqueue/lineUnlessPaid/1',
      every(MARK_PAID, 7_000, 1, queue.env),
      /Race on lines/,
    ],
    ['a race on a new table', 'createTable', { replicas: 1 }, /Race on notes/],
    ['a race of a short-lived guard', 'guardedRestock', { env }, /Race on items/],
    ['a lost renewal', 'renew', {}, /\+ 30 d>.*\n.*\+ 60 d>/],
    [
      'a last item sold twice, although the operation returns nothing',
      'takeAll',
      { ...one, get: 'nothing' },
      /no serial order gives these responses/,
    ],
    [
      'a wrong body that is returned beside the status',
      'takeAll',
      { ...one, get: 'wrapped' },
      /this run.*"status":200,"body":200.*"body":200/,
    ],
    ['a server error that is returned as a number', 'getOrAddTag', { ...one, get: 'code' }, /this run.*500/],
    ['a crash', 'unhandled/a', { accept: ['* + *'] }, /unhandled rejection.*duplicate key/],
    ['a hang', 'hang', {}, /hang did not return/],
    ['a repeated effect', 'restock', { marks: { idempotent: true } }, /restock repeated: .* items/],
    [
      'a repeat after a lost write',
      'pay',
      { marks: { idempotent: true }, accept: ['pay + pay'] },
      /pay repeated: .*bank/,
    ],
  ])('finds %s', fails);

  test.each([
    ['upserts', 'upsert/a upsert/b'],
    ['a unique index', 'uniqueTag/a upsert/a', {}, /uniqueTag\/a was refused with status 500/],
    ['SERIALIZABLE', 'serializableOrder/1 serializableOrder/2', {}, /^0 failures/],
    ['SERIALIZABLE with retries', 'retriedOrder/1 retriedOrder/2'],
    ['an audit log', 'auditedOrder/1 auditedOrder/2'],
    ['a background queue', 'enqueue/lockedOrder/1 enqueue/lockedOrder/2', queue],
    ['an idempotency key', 'payWithKey', { marks: { idempotent: true } }],
    ['a periodic job', 'lockedOrder/1', { env: { STATISTICS: 1 } }, / 2 boots\)[^]*change them: audit/],
    ['an accepted column', 'order/1', { accept: ['items.stock'] }],
    ['an interrupted transaction between middleware', 'tracked/lockedOrder/2', { faults: {}, ...one }],
    ['a retry with the same key', 'charge/key', { faults: {}, ...one }],
    ['a reader that sees a job in progress', 'enqueue/addLine/1 progress', queue],
  ])('passes %s', passes);

  test.each([
    ['a lost update of a key that expires', 'guess/60', { env }, /Race on guesses/],
    ['a lost update of a key that expires during a trial', 'guess/2', { env }, /Race on guesses/],
    ['a stale cache with expiry', 'cachedStock/EX/60 restock', { env }, /a later cachedStock\/EX\/60 reads it/],
    ['a second voucher that nothing reads', 'voucher', { env }, /Race on voucher:/],
    ['a failed assertion', 'move total', { get: 'checked' }, /an assertion of total failed: expected 404 to be 200/],
    ['a reader that is refused in between', 'move total', {}, /move \+ total: no serial order gives these responses/],
    ['a server error where both should succeed', 'getOrAddTag', {}, /this run.*500/],
    ['an operation that only a periodic job stops', 'lineIfStocked cancel', every(MARK_PAID, 3_000), /Race on items/],
    ['half-finished writes', 'redisLockedOrder/1', { env, faults: {} }, /^Interrupted write in lines, orders/m],
    [
      'a half-finished write after a harmless one',
      'tracked/move',
      { faults: {} },
      /: items.version without [^]*: items.stock, items.version without audit, lines'/,
    ],
    [
      'a column that idle servers change too',
      'setVersion',
      { env: { HEARTBEAT: 1 } },
      /setVersion wrote to items.version/,
    ],
    ['a forgotten return', 'restock', { get: 'void fetch' }, /Return the response/],
    [
      'a write to such a column that only a race makes',
      'versionIfOvertaken',
      { env: { HEARTBEAT: 1 } },
      /wrote to items.version/,
    ],
    ['the very statement of idle servers', 'beat', { env: { HEARTBEAT: 1 } }, /beat wrote to items.version/],
  ])('fails for %s, until its accept lines are added', async (_name, paths, options, expected) => {
    const { hasPassed, report } = await search(paths, { ...one, ...options });
    expect(report).toMatch(expected);
    expect(hasPassed).toBe(false);
    await passes(
      '',
      paths,
      { ...one, ...options, accept: acceptedBy(report) },
      /^0 failures(?![^]*matches no finding)/,
    );
  });

  test('says why the data could not be restored', async () => {
    expect((await search('createTable', one)).report).toMatch(/could not be restored.* db: [^]*createTable \d+b/);
  });

  test.each([
    ['changes the rows of the operations', 'ticket', once(NEGATE, 15_000)],
    ['changes the schema', 'ticket', once(`CREATE TABLE notes (); ${NEGATE}`, 15_000)],
    ['only a slow serial order reaches', 'ticket/45000', once(NEGATE, 95_000)],
    ['runs during the first trial', 'restock', once(AUDIT, 85_000), /^0 failures and 0 w[^]*restock \d+$/],
  ])('ignores a start-up job that %s', passes);

  test.each([
    ['sums up rows every 3 s', 'addLine', every(BILL, 3_000)],
    ['sums up rows every 11 s', 'addLine', every(BILL, 11_000)],
    ['sums up the rows of two operations', 'addLine lineIfStocked', every(BILL, 3_000)],
    ['closes the row that the operations add to', 'addToLine', every('bill', 3_000)],
    ['changes rows every 15 s', 'addLine', every(NEGATE, 15_000)],
    ['two replicas run under a lock', 'addLine', every('bill', 3_000, 2)],
    ['follows the jobs of a queue', 'enqueue/addLine/1', every(BILL, 3_000, 2, queue.env)],
  ])('only warns of a periodic job that %s', (...args) => passes(...args, /depends on whether a periodic job/));

  test.each([
    ['a serial order that does not repeat', 'raffle', { replicas: 1 }, /^1 failure[^]*raffle \+ raffle .* audit/],
    ['a wrong port', 'restock', { replicas: 1, port: 81 }, /api listens on port 80, but client connected to port 81/],
    ['a race despite a start-up job', 'order/1 health', once(NEGATE, 15_000), /Race on items/],
    ['no statement of a poller', 'order/1', { env: { POLL: 1 }, replicas: 1 }, /^(?![^]*sum\(stock)[^]*SELECT stock/],
    ['the inserts of duplicate rows', 'lineOnce', { replicas: 1 }, /INSERT INTO lines[^]*INSERT INTO lines/],
    ['lock waits and commits', 'staleRestock', { replicas: 1 }, /\| … waits for a lock[^]*^ +COMMIT[^]*\| → UPDATE 1/m],
  ])('reports %s', fails);

  test('boots for each trial if memory changes the outcome', async () => {
    expect((await search('visit', { replicas: 1 })).report).toMatch(/#1 visit \d+b/);
  });
});
