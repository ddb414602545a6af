// `postgres()`, `redis()` and `query`, in a scenario and in `handlerScenario`, and saved failures with both servers.
import assert from 'node:assert/strict';
import { createCalendar } from 'orrery/node';
import { runInlineAsync } from 'orrery/sim';
import { handlerScenario } from 'orrery/testing';
import { aimedOutcome, artifact, copyArtifacts, replay } from '../../support/artifacts.mjs';
import { requireDatabases } from '../../support/databases.mjs';
import { db, payments } from '../../stored/0.4.0/simulator/payments.mjs';
import { say } from '../../support/values.mjs';

requireDatabases();
let seen;
async function run(scenario) {
  const { violations } = await runInlineAsync(scenario, { seed: 1 }, { calendar: createCalendar() });
  console.error(violations);
  return violations.length;
}
const read = ({ query }) =>
  void (seen = [
    query(
      'db',
      `SELECT cents, key IS NULL AS open, '{"a":1}'::json AS more FROM payments WHERE cents > $1 ORDER BY cents`,
      [0],
    ),
    query('db', 'SHOW default_transaction_isolation'),
    query('cache', 'GET', ['paid']),
    query('cache', 'CONFIG', ['GET', 'maxmemory-policy']),
  ]);
say('scenario', await run(payments(read, 'none')), seen);
say(
  'handlerScenario',
  await run(
    handlerScenario(new URL('../data/paying-app.mjs', import.meta.url), {
      services: { db: db() },
      submit: [{ task: 'pay', input: 7 }],
      workers: 1,
      faults: ['database-crash'],
      maxFaults: 1,
      durationMs: 5_000,
      check: ({ query }) => void (seen = query('db', 'SELECT cents FROM payments ORDER BY cents')),
    }),
  ),
  seen,
);

copyArtifacts();
for (const release of ['0.4.0', '0.5.0']) {
  const real = await replay(artifact(release, 'payments'));
  say(`${release} payments`, ...aimedOutcome(real));
  // Recorded replies fit only the very same run. A later build, server or driver is free to run differently.
  if (real.comparison !== 'reproduces') continue;
  const recorded = await replay(artifact(release, 'payments'), [], { ORRERY_DATABASES: 'recorded' });
  assert.deepEqual(aimedOutcome(recorded), aimedOutcome(real));
}
