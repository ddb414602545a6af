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
