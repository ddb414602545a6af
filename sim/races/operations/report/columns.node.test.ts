import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { hasDatabases } from '../../../database/database.fixture.js';
import { postgres } from '../../../database/databases.js';
import { testOperations } from '../../../hunt/operations-test.js';
import { writeProject } from '../../../process/simulate.fixture.js';

const API = `const pool = new (require('pg').Pool)({ host: 'db', user: 'postgres' });
  const get = async (url) => (await fetch(url)).text();
  const routes = {
    async ship() {
      if ((await pool.query("UPDATE parcels SET state = 'sent' WHERE state = 'new'")).rowCount === 0) return;
      await pool.query('UPDATE parcels SET label = $1', [await get('http://carrier/labels')]);
    },
    delivered: () => pool.query("UPDATE parcels SET state = 'delivered' WHERE label = 'L1'"),
    async scan() {
      for (let n = 0; n < 12; n++) await pool.query('SELECT scans AS n' + 'x'.repeat(n) + ' FROM parcels');
      await pool.query('SELECT set_scans($1)', [Number(await routes.read()) + 1]);
    },
    async pay() {
      if ((await pool.query("INSERT INTO fees SELECT FROM parcels WHERE state = 'new'")).rowCount === 0) return;
      setTimeout(() => pool.query("UPDATE parcels SET state = 'paid'"), 300);
    },
    swap: () => pool.query('BEGIN; LOCK parcels IN SHARE MODE; SELECT pg_sleep(0.1); UPDATE parcels SET scans = 1; COMMIT').catch(() => 500),
    async close() {
      await pool.query('SELECT org FROM visits');
      if ((await pool.query("SELECT FROM parcels WHERE state = 'new'")).rowCount === 0) return 500;
      await pool.query("UPDATE parcels SET state = 'closed'");
      await pool.query('UPDATE visits SET org = 0');
    },
    count: async () => pool.query('WITH done AS (UPDATE parcels SET scans = $1) SELECT 1', [Number(await routes.read()) + 1]),
    read: async () => String((await pool.query('SELECT scans FROM parcels')).rows[0].scans),
    write: (scans) => pool.query('UPDATE parcels SET scans = $1', [scans]),
  };
  require('http').createServer(async ({ url }, response) => {
    const [name, argument] = url.slice(1).split('?');
    const result = await routes[name](argument);
    if (result === 500) response.statusCode = 500;
    response.end(typeof result === 'string' ? result : '');
  }).listen(80);`;

const SCHEMA = `CREATE TABLE parcels AS SELECT 'new' AS state, '' AS label, 0 AS scans; CREATE TABLE fees ();
  CREATE TABLE visits AS SELECT 1 AS org;
  CREATE FUNCTION set_scans(int) RETURNS void LANGUAGE sql AS 'UPDATE parcels SET scans = $1'`;

async function reportOf(url: string): Promise<string> {
  const folder = writeProject({
    'api.cjs': API,
    'carrier.cjs': `require('http').createServer((_, response) => {
      response.end('L1');
      setTimeout(() => fetch('http://api/delivered'), 150);
    }).listen(80);`,
    'gateway.cjs': `require('http').createServer(async (_, response) => {
      const scans = Number(await (await fetch('http://api/read')).text());
      await (await fetch('http://api/write?' + (scans + 1))).text();
      response.end();
    }).listen(80);`,
    'a.test.mjs': `import { simulateServers } from 'orrery/vitest';
      simulateServers('a', { operations: { call: () => fetch('${url}') } });`,
  });
  const servers = {
    db: postgres({ init: SCHEMA }),
    api: './api.cjs',
    gateway: './gateway.cjs',
    carrier: { module: './carrier.cjs', role: 'sink' },
  };
  const place = { file: join(folder, 'a.test.mjs'), test: 'a', index: 0 };
  const { report } = await testOperations(place, { servers, operations: { call() {} } }, 0, async () => []);
  return report;
}

describe.skipIf(!hasDatabases)('the columns of a finding', () => {
  test('show a webhook in place of an operation that had no part', async () => {
    const report = await reportOf('http://api/ship');
    expect(report).toMatch(/call: GET \/ship on api +\| GET \/delivered from carrier on api/);
    expect(report).toMatch(/\| UPDATE parcels SET state = 'delivered'/);
    expect(report).not.toMatch(/\| UPDATE parcels SET state = 'sent'/);
  });

  test("keep a server's requests with the operation that caused them", async () => {
    const report = await reportOf('http://gateway/scan');
    expect(report).toMatch(/call: GET \/scan on gateway +\| call: GET \/scan on gateway/);
    expect(report).toMatch(/^ +-- .*GET \/write\?1 from gateway.*\|$/m);
    expect(report).toMatch(/\| -- .*GET \/write\?1 from gateway/);
  });
});

describe.skipIf(!hasDatabases)('a finding', () => {
  test('shows the write after many reads, and names the function that made it', async () => {
    const report = await reportOf('http://api/scan');
    expect.soft(report).toMatch(/^Race on parcels, at .*set_scans\(\) on parcels/m);
    expect.soft(report.match(/SELECT set_scans/g)).toHaveLength(2);
  });

  test('blames the read that decided, and not an earlier one that conflicts too', async () => {
    expect(await reportOf('http://api/close')).toMatch(
      /^Both requests succeeded.* at SELECT parcels .*UPDATE parcels/m,
    );
  });

  test('calls a deadlock a deadlock', async () => {
    expect(await reportOf('http://api/swap')).toMatch(/^Deadlock/m);
  });

  test('names a WITH query after its write', async () => {
    expect(await reportOf('http://api/count')).toMatch(/^Race on parcels, at SELECT parcels .*UPDATE parcels/m);
  });

  test('says if the second request only overtook the background work of the first', async () => {
    const report = await reportOf('http://api/pay');
    expect(report).toMatch(/^Race on fees with the background work of an earlier request/m);
    expect(report).toMatch(/need not overlap. A client that awaits call and then sends call gets this outcome/);
  });
});
