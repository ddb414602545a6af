// `simulateServers` with `operations` finds a lost update, and passes the atomic form of the same update.
import { requireDatabases } from '../../support/databases.mjs';
import { say } from '../../support/values.mjs';
import { runVitest } from '../../support/vitest.mjs';
import { readdirSync } from 'node:fs';

requireDatabases();
say('vitest', ...(await runVitest('races.test.mjs')));
say(
  'artifacts',
  readdirSync('out').filter((name) => name.endsWith('.json')),
);
