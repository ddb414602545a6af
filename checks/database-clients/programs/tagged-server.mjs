// Each request and job puts its own tag into its statements, while they compete for too few connections.
import http from 'node:http';
import http2 from 'node:http2';
import { createRequire } from 'node:module';
import { text } from 'node:stream/consumers';

const load = createRequire(import.meta.url);
const login = { host: 'db', user: 'postgres' };
const SQL = 'select $1::text';
const pool = (options) => new (load('pg').Pool)({ ...login, max: 2, ...options });
const mysql = { host: 'db', user: 'root', database: 'test', connectionLimit: 2 };
const ioredis = (options) => new (load('ioredis'))({ host: 'db', ...options });

const senders = {
  pg(db = pool({ connectionTimeoutMillis: 9000 })) {
    return async (tag) => {
      await db.query(SQL, [tag]);
      const client = await db.connect();
      await client.query(SQL, [tag]);
      client.release();
    };
  },
  // The stack becomes part of the response, and so of the fingerprint.
  'pg-callbacks'(db = pool()) {
    const last = (tag, done) =>
      db.connect((_, client, release) => {
        const { stack } = new Error();
        client.query(SQL, [tag], () => done(release() ?? stack));
      });
    return (tag) => new Promise((done) => db.query(SQL, [tag], () => last(tag, done)));
  },
  async 'pg-client'() {
    const client = await pool().connect();
    return (tag) => client.query(SQL, [tag]);
  },
  postgres(sql = load('postgres').default({ ...login, max: 2 })) {
    return async (tag) => {
      await sql`select ${tag}::text::int`.catch(() => {});
      await sql`select ${tag}::text`;
      await sql.begin((tx) => [tx`select ${tag}::text`, tx`select ${tag}::text, 2`]);
    };
  },
  knex(db = load('knex')({ client: 'pg', connection: login, pool: { min: 0, max: 2 } })) {
    return (tag) => db.transaction((tx) => tx('pg_am').where({ amname: tag }));
  },
  mysql2(db = load('mysql2/promise').createPool(mysql)) {
    return async (tag) => {
      await db.execute('select ?', [tag]);
      const session = await db.getConnection();
      await Promise.all([session.query('select ?', [tag]), session.query('select absent, ?', [tag]).catch(() => {})]);
      session.release();
    };
  },
  'mysql2-callbacks'(db = load('mysql2').createPool(mysql)) {
    const last = (tag, done) => db.execute('select absent, ?', [tag], ({ stack }) => done(stack + new Error().stack));
    return (tag) =>
      new Promise((done) => db.query('select ?', [tag], () => db.execute('select ?', [tag], () => last(tag, done))));
  },
  'mysql-knex'(db = load('knex')({ client: 'mysql2', connection: mysql, pool: { min: 0, max: 2 } })) {
    return (tag) => db.transaction((tx) => tx('deposits').where({ id: tag }));
  },
  'mysql-sequelize'(
    db = new (load('sequelize').Sequelize)('mysql://root@db/test', { logging: false, pool: { max: 2 } }),
  ) {
    return (tag) => db.transaction((transaction) => db.query('select $1', { bind: [tag], transaction }));
  },
  async 'mysql-typeorm'() {
    const db = await new (load('typeorm').DataSource)({
      type: 'mysql',
      url: 'mysql://root@db/test',
      poolSize: 2,
    }).initialize();
    return (tag) => db.query('select ?', [tag]).then(() => db.transaction((tx) => tx.query('select ?', [tag])));
  },
  // Prisma's adapter uses this driver.
  'mysql-mariadb'(db = load('mariadb').createPool(mysql)) {
    return (tag) => Promise.all([db.execute('select ?', [tag]), db.query('select ?', [tag])]);
  },
  ioredis(db = ioredis()) {
    return (tag) => db.pipeline().get(tag).multi().incr(tag).exec().exec();
  },
  'ioredis-auto'(db = ioredis({ enableAutoPipelining: true })) {
    return (tag) => new Promise((done) => db.get(tag, () => db.incr(tag, done)));
  },
  async redis() {
    const db = await load('redis').createClient({ url: 'redis://db' }).connect();
    return (tag) => db.get(tag).then(() => db.multi().incr(tag).exec());
  },
  'redis-list'(db = ioredis()) {
    const handle = handler((tag) => db.get(tag));
    for (const own of [ioredis(), ioredis()])
      void (async () => {
        for (;;) await own.brpop('jobs', 0).then(handle);
      })();
    return (tag) => db.lpush('jobs', tag);
  },
  bullmq(db = ioredis({ enableAutoPipelining: true })) {
    const [{ Queue, Worker }, connection] = [load('bullmq'), { host: 'db' }];
    const handle = handler((tag) => db.get(tag));
    new Worker('jobs', handle, { connection, concurrency: 3 });
    const queue = new Queue('jobs', { connection });
    return (tag) => queue.add(tag, tag);
  },
  async 'pg-boss'(db = pool({ max: 1 })) {
    const boss = await new (load('pg-boss').PgBoss)({ ...login, schedule: false }).start();
    const handle = handler((tag) => db.query(SQL, [tag]));
    await boss.createQueue('jobs');
    await boss.work('jobs', { batchSize: 4, pollingIntervalSeconds: 0.5 }, (jobs) => Promise.all(jobs.map(handle)));
    return (tag) => boss.send('jobs', { tag });
  },
  async 'graphile-worker'(db = pool({ max: 1 })) {
    const handle = handler(senders.pg(db));
    const taskList = { job: handle };
    const runner = await load('graphile-worker').run({
      pgPool: pool({ max: 4 }),
      concurrency: 3,
      taskList,
      crontab: '#',
    });
    return (tag) => runner.addJob('job', { tag });
  },
};

function handler(send) {
  let count = 0;
  return async () => {
    const tag = `job${++count}`;
    await send(tag);
    await Promise.all([send(tag), send(tag)]);
  };
}

const send = await senders[process.env.LIBRARY]();
async function serve(request, response) {
  const tag = await text(request);
  await send(tag);
  const [result] = await Promise.all([send(tag), send(tag)]);
  response.end(typeof result === 'string' ? result : '');
}
http.createServer(serve).listen(80);
http2.createServer(serve).listen(81);
