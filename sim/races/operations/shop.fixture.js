// A service with one route for each pattern, right or wrong. `/route/a/b` calls `route('a', 'b')`, which may return a status.
import { randomBytes, randomInt, randomUUID } from 'node:crypto';
import { createServer } from 'node:http';
import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';

const pool = new pg.Pool({ host: 'db', user: 'postgres' });
pool.on('error', () => {}).on('connect', (client) => client.on('error', () => {}));
const redis = process.env.REDIS && new (await import('ioredis')).Redis({ host: 'cache' }).on('error', () => {});
const on =
  (client) =>
  async (text, ...values) =>
    (await client.query(text, values)).rows;
const sql = on(pool);

async function transaction(level, work) {
  const client = await pool.connect();
  try {
    await client.query(`BEGIN ISOLATION LEVEL ${level}`);
    const result = await work(on(client));
    await client.query('COMMIT');
    client.release();
    return result;
  } catch (error) {
    client.release(true);
    throw error;
  }
}

async function order(query, count, lock = '') {
  const [{ stock }] = await query(`SELECT stock FROM items WHERE id = 1 ${lock}`);
  if (stock < count) return 409;
  await query('UPDATE items SET stock = $1, changed = now() WHERE id = 1', stock - count);
  const [{ id }] = await query('INSERT INTO orders (token) VALUES ($1) RETURNING id', randomBytes(9).toString('hex'));
  await query('INSERT INTO lines (parent, count) VALUES ($1, $2)', id, count);
  return 201;
}

async function pay(headers) {
  if ((await sql('SELECT paid FROM items WHERE id = 1'))[0].paid) return;
  await fetch('http://bank/charges', {
    method: 'POST',
    headers,
    body: JSON.stringify({ cents: 500, trace: randomUUID() }),
  });
  await sql('UPDATE items SET paid = true WHERE id = 1');
}

const restock = () => sql('UPDATE items SET stock = stock + 1 WHERE id = 1');
let visits = 0;
const unsavedLines = [];

const routes = {
  order: (count) => order(sql, count),
  lockedOrder: (count) => transaction('READ COMMITTED', (query) => order(query, count, 'FOR UPDATE')),
  serializableOrder: (count) => transaction('SERIALIZABLE', (query) => order(query, count)),
  retriedOrder: (count) => routes.serializableOrder(count).catch(() => routes.retriedOrder(count)),
  async versionedOrder(count) {
    const [{ stock, version }] = await sql('SELECT stock, version FROM items WHERE id = 1');
    const update = 'UPDATE items SET stock = $1, version = version + 1 WHERE id = 1 AND version = $2 RETURNING 1';
    return (await sql(update, stock - count, version)).length > 0 ? 200 : 409;
  },
  async redisLockedOrder(count) {
    while (!(await redis.set('lock', randomUUID(), 'PX', 1000, 'NX'))) await sleep(20);
    return order(sql, count).finally(() => redis.del('lock'));
  },
  async auditedOrder(count) {
    const start = Date.now();
    const status = await routes.lockedOrder(count);
    const entry = { status, host: hostname(), tookMs: Date.now() - start, code: randomInt(1e6), request: randomUUID() };
    await sql('INSERT INTO audit (entry) VALUES ($1)', entry);
    return status;
  },
  upsert: (name) =>
    sql('INSERT INTO tags (name) VALUES ($1) ON CONFLICT (name) DO UPDATE SET uses = tags.uses + 1', name),
  async uniqueTag(name) {
    if ((await sql('SELECT FROM tags WHERE name = $1', name)).length > 0) return 409;
    return sql('INSERT INTO tags (name) VALUES ($1)', name);
  },
  onlyOrder: () => sql("INSERT INTO orders (token) SELECT 'only' WHERE NOT EXISTS (SELECT FROM orders)"),
  async latestParent(count) {
    await sql("INSERT INTO orders (token) VALUES ('cart')");
    await sql('INSERT INTO lines (parent, count) SELECT max(id), $1 FROM orders', count);
  },
  async cachedStock(...expiry) {
    if (await redis.get('stock')) return;
    await redis.set('stock', (await sql('SELECT stock FROM items WHERE id = 1'))[0].stock, ...expiry);
  },
  restock: () =>
    restock()
      .then(() => redis?.del('stock'))
      .then(() => 200),
  signIn: () => redis.set('session:7', 0),
  async view() {
    const views = await redis.get('session:7');
    if (views !== null) await redis.set('session:7', Number(views) + 1);
  },
  signOut: () => redis.del('session:7').then(() => 200),
  pay: () => pay({}),
  async guardedRestock() {
    if (await redis.get('guard')) return;
    await restock();
    await redis.set('guard', 1, 'EX', 5);
  },
  async renew() {
    const [{ changed }] = await sql('SELECT changed FROM items');
    await sql('UPDATE items SET changed = $1', new Date(Math.max(Date.now(), changed) + 30 * 86_400_000));
  },
  payWithKey: () => pay({ 'idempotency-key': 'item-1' }),
  enqueue: (route, count) => sql('INSERT INTO jobs (route, count) VALUES ($1, $2)', route, count),
  later: (route, count) => void sleep(2000).then(() => routes[route](count)),
  visit: () => sql('UPDATE items SET version = $1 WHERE id = 1', ++visits),
  addLine: () => sql('INSERT INTO lines (count) VALUES (1)').then(() => 200),
  async lineOnce() {
    if ((await sql('SELECT paid FROM items'))[0].paid) return;
    await routes.addLine();
    await sql('UPDATE items SET paid = true');
  },
  async lineUnlessPaid() {
    if (!(await sql('SELECT paid FROM items'))[0].paid) await routes.addLine();
  },
  async addToLine() {
    await transaction('READ COMMITTED', async (query) => {
      await query('SELECT pg_advisory_xact_lock(1)');
      const { length } = await query('UPDATE lines SET count = count + 1 RETURNING id');
      await query(length === 0 ? 'INSERT INTO lines (count) VALUES (1)' : 'INSERT INTO audit DEFAULT VALUES');
    });
  },
  async lineSoon() {
    if (!(await sql('SELECT paid FROM items'))[0].paid) unsavedLines.push(1);
  },
  async ticket(waitMs = 0) {
    await sleep(Number(waitMs));
    await sql('INSERT INTO lines (count) VALUES ($1)', ++visits);
  },
  async raffle() {
    const [{ stock }] = await sql('SELECT stock FROM items');
    await restock();
    if (stock > 3) await sql('INSERT INTO audit SELECT FROM generate_series(1, $1)', randomInt(1, 50));
  },
  staleRestock: () =>
    transaction('READ COMMITTED', async (query) => {
      await query('UPDATE items SET stock = (SELECT max(stock) FROM items) + 1');
    }),
  async createTable() {
    await sql('CREATE TABLE IF NOT EXISTS notes (count int)');
    await sql('INSERT INTO notes VALUES ($1)', (await sql('SELECT FROM notes')).length);
  },
  async takeAll() {
    if ((await sql('SELECT stock FROM items'))[0].stock === 0) return 409;
    return sql('UPDATE items SET stock = 0');
  },
  async guess(seconds) {
    await redis.set('guesses', Number(await redis.get('guesses')) + 1, 'EX', seconds);
  },
  async versionedStock() {
    const key = `stock:v${Number(await redis.get('version'))}`;
    if (!(await redis.get(key))) await redis.set(key, (await sql('SELECT stock FROM items'))[0].stock, 'EX', 3600);
  },
  restockThenRaise: () => restock().then(() => redis.incr('version').then(() => 200)),
  raiseThenRestock: () => redis.incr('version').then(restock),
  async voucher() {
    if ((await sql('SELECT paid FROM items'))[0].paid) return;
    await redis.set(`voucher:${randomUUID()}`, 1, 'EX', 86_400);
    await sql('UPDATE items SET paid = true');
  },
  async tracked(route, ...values) {
    await sql('UPDATE items SET changed = now()');
    await sql('UPDATE items SET version = version + 1');
    const status = await routes[route](...values);
    await sql('INSERT INTO audit DEFAULT VALUES');
    return status;
  },
  announced: (route) => sql('NOTIFY calls').then(routes[route]),
  draw: () => sql('INSERT INTO lines (count) VALUES (random() * 1e9)').then(() => 200),
  async move() {
    await sql('UPDATE items SET stock = stock - 1');
    await routes.addLine();
  },
  async total() {
    const [{ total }] = await sql('SELECT stock + (SELECT count(*) FROM lines) AS total FROM items');
    return Number(total) === 3 ? 200 : 404;
  },
  async getOrAddTag() {
    if ((await sql('SELECT FROM tags')).length === 0) await sql("INSERT INTO tags (name) VALUES ('a')");
  },
  async progress() {
    const [{ jobs, lines }] = await sql('SELECT (SELECT count(*) FROM jobs) jobs, (SELECT count(*) FROM lines) lines');
    return 200 + Number(jobs) + Number(lines);
  },
  lineIfStocked: () => sql('INSERT INTO lines (count) SELECT 1 FROM items WHERE stock > 0'),
  async cancel() {
    await sql('UPDATE items SET stock = 0 WHERE NOT paid');
  },
  async charge(key) {
    for (let attempt = 0; attempt < 3; attempt++) {
      const headers = { 'idempotency-key': key ?? randomUUID() };
      const request = fetch('http://bank/charges', { method: 'POST', headers, signal: AbortSignal.timeout(5000) });
      if (await request.catch((error) => (error.name === 'TimeoutError' ? undefined : Promise.reject(error)))) return;
    }
  },
  beat: () => sql('UPDATE items SET version = version + 1'),
  setVersion: () => sql('UPDATE items SET version = 7 WHERE id = 1'),
  async versionIfOvertaken() {
    const [{ stock }] = await sql('SELECT stock FROM items');
    const [now] = await sql('UPDATE items SET stock = stock + 1 RETURNING stock');
    if (now.stock !== stock + 1) await routes.setVersion();
  },
  unhandled: (name) => void routes.uniqueTag(name),
  hang: () => new Promise(() => {}),
  health() {},
};

async function takeJob() {
  const next = 'SELECT id FROM jobs WHERE worker IS NULL LIMIT 1 FOR UPDATE SKIP LOCKED';
  const [job] = await sql(`UPDATE jobs SET worker = $1 WHERE id = (${next}) RETURNING *`, hostname());
  if (job) await routes[job.route](job.count);
}

async function pollStock() {
  if ((await sql('SELECT sum(stock) FROM items'))[0].sum < 3) await sql('SELECT sum(stock), count(*) FROM items');
}

async function saveLines() {
  const insert = 'WITH paid AS (UPDATE items SET paid = true) INSERT INTO lines (count) VALUES ($1)';
  for (const count of unsavedLines.splice(0)) await sql(insert, count);
}

const jobs = {
  bill: () =>
    transaction('READ COMMITTED', async (query) => {
      await query('SELECT pg_advisory_xact_lock(1)');
      const { length } = await query('DELETE FROM lines RETURNING count');
      if (length > 0) await query('INSERT INTO tags (uses) VALUES ($1)', length);
      await query('UPDATE items SET changed = now()');
    }),
  orderLine: () =>
    transaction('READ COMMITTED', async (query) => {
      const [line] = await query('SELECT id FROM lines WHERE parent IS NULL LIMIT 1 FOR UPDATE SKIP LOCKED');
      if (line) await order(query, 1).then(() => query('DELETE FROM lines WHERE id = $1', line.id));
    }),
};

if (process.env.BUFFER) setInterval(saveLines, 2000);
if (process.env.ONCE) setTimeout(() => sql(process.env.ONCE), Number(process.env.AT_MS));
if (process.env.JOB) setInterval(jobs[process.env.JOB] ?? (() => sql(process.env.JOB)), Number(process.env.EVERY_MS));
if (process.env.POLL) setInterval(pollStock, 5000);
if (process.env.QUEUE) setInterval(takeJob, 1000);
if (process.env.STATISTICS) setInterval(() => sql('INSERT INTO audit DEFAULT VALUES'), 30_000);
if (process.env.HEARTBEAT) setInterval(() => sql('UPDATE items SET version = version + 1'), 3000);

createServer(async ({ url }, response) => {
  const [, route, ...values] = url.split('/');
  try {
    const status = await routes[route](...values);
    response.writeHead(typeof status === 'number' ? status : 200).end();
  } catch (error) {
    response.writeHead(500).end(error.message);
  }
}).listen(80);
