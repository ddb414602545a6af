import { expect, test } from 'vitest';
import { hasDatabases } from '../../database/database.fixture.js';
import { postgres } from '../../database/databases.js';
import { report } from './service.fixture.js';

test.skipIf(!hasDatabases).each([
  ['fails', 'n + 50', /^1 failure[^]*\+ wallets \(n: 100\)[^]*the reply to this was delayed/],
  ['passes if it is idempotent', '50', /^0 failures/],
])("a retry after the driver's timeout %s", async (_name, value, expected) => {
  const code = `const timed = new (load('pg').Pool)({ host: 'db', user: 'postgres', query_timeout: 1000 }).on('error', () => {});
    const credit = () => timed.query('UPDATE wallets SET n = ${value}');
    const handle = () => credit().catch((error) => (/timeout/.test(error.message) ? credit() : sleep(500).then(() => pool.query('UPDATE wallets SET n = 50'))));`;
  const db = postgres({ init: 'CREATE TABLE wallets AS SELECT 0 AS n' });
  const text = await report(code, { db }, 1, { faults: {} });
  expect(text).toMatch(expected);
});

const RETRYING = `pool.on('error', () => {}).on('connect', (client) => client.on('error', () => {}));
  const write = (sql) => pool.query(sql).catch(() => pool.query(sql));`;
const JOB = "setInterval(() => pool.query('UPDATE orders SET billed = 1 WHERE n > billed').catch(() => {}), 45_000);";

test.skipIf(!hasDatabases).each([
  [
    'stores a duration in seconds',
    `const handle = () => seconds(() => write('UPDATE orders SET n = 1')).then((took) => write('UPDATE orders SET billed = ' + took));`,
  ],
  ['is followed by a rare job', `${JOB} const handle = () => write('UPDATE orders SET n = 1');`],
  [
    'writes in the background, before a rare job',
    `${JOB} const handle = async () => void sleep(50).then(() => write('UPDATE orders SET n = 1'));`,
  ],
])('a late reply is no finding for an operation without a timeout that %s', async (_name, code) => {
  const db = postgres({ init: 'CREATE TABLE orders AS SELECT 0 AS n, 0 AS billed' });
  expect(await report(RETRYING + code, { db }, 1, { faults: {} })).toMatch(/^0 failures/);
});
