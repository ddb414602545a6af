const assert = require('node:assert');
const knex = require('knex');
const { POSTGRES, retry, startTogether } = require('../instances.cjs');

const migrationSource = { getMigrations: async () => [], getMigrationName: String, getMigration() {} };
const connect = () => knex({ client: 'pg', connection: POSTGRES });

async function main() {
  const db = connect();
  const createLock = 'create table if not exists knex_migrations_lock as select 1 as index, 0 as is_locked';
  if (process.env.FIXED) await retry(() => db.raw(createLock));
  await startTogether(3, () => {
    const migrate = () => connect().migrate.latest({ migrationSource });
    return migrate().catch(migrate);
  });
  const rows = await db('knex_migrations_lock').catch(() => []);
  assert.ok(rows.length < 2, `there are ${rows.length} lock rows`);
  process.exit();
}
main();
