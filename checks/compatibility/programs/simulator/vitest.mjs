// `simulate` and `simulateServers` under vitest: replicas, a replaced module, TZ, a thread and HTTP/2.
import { readdirSync } from 'node:fs';
import { say } from '../../support/values.mjs';
import { runVitest } from '../../support/vitest.mjs';

say('vitest', ...(await runVitest('queue.test.mjs', 'servers.test.mjs')));
say(
  'an artifact',
  readdirSync('out').some((name) => name.endsWith('.json')),
);
