import { postgres } from 'orrery/sim';
import { simulateServers } from 'orrery/vitest';

for (const path of ['atomic', 'racing']) {
  simulateServers(path, {
    servers: { db: postgres({ init: 'CREATE TABLE counter AS SELECT 0 AS n' }), api: './counter.mjs' },
    operations: { add: () => fetch(`http://api/${path}`, { method: 'POST' }) },
    timeoutMs: 500_000,
    out: process.env.COMPAT_OUT,
  });
}
