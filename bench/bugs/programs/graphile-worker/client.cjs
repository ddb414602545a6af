const { runMigrations } = require(process.env.PACKAGE);
const { Pool } = require('pg');
const { POSTGRES, startTogether } = require('../instances.cjs');

function start() {
  const pgPool = new Pool(POSTGRES).on('error', () => {}).on('connect', (client) => client.on('error', () => {}));
  return runMigrations({ pgPool });
}

startTogether(2, start).then((outcomes) => {
  // An outage may make a migration fail, but another worker must not.
  for (const { reason } of outcomes) if (/^(23|42)/.test(reason?.code)) throw reason;
  process.exit();
});
