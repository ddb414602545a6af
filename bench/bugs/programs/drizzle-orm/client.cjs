const assert = require('node:assert');
const fs = require('node:fs');
const { drizzle } = require('drizzle-orm/node-postgres');
const { migrate } = require('drizzle-orm/node-postgres/migrator');
const { Client } = require('pg');
const { POSTGRES, retry, startTogether } = require('../instances.cjs');

function withClient(work) {
  const client = new Client(POSTGRES).on('error', () => {});
  return client
    .connect()
    .then(() => work(client))
    .finally(() => void client.end());
}

async function start(client) {
  if (process.env.FIXED) await client.query('select pg_advisory_lock(1)');
  await migrate(drizzle(client), { migrationsFolder: 'migrations' });
}

async function main() {
  fs.mkdirSync('migrations/meta', { recursive: true });
  fs.writeFileSync('migrations/meta/_journal.json', JSON.stringify({ entries: [{ idx: 0, when: 1, tag: 'bonus' }] }));
  fs.writeFileSync('migrations/bonus.sql', 'insert into bonuses values (10)');
  await retry(() => withClient((client) => client.query('create table if not exists bonuses (amount int)')));
  await startTogether(2, () => retry(() => withClient(start)));
  const { rowCount } = await retry(() => withClient((client) => client.query('select * from bonuses')));
  assert.ok(rowCount === 1, `the migration ran ${rowCount} times`);
  process.exit();
}
main();
