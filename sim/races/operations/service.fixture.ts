import { join } from 'node:path';
import { PRELUDE } from '../../database/database.fixture.js';
import { testOperations } from '../../hunt/operations-test.js';
import { writeProject } from '../../process/simulate.fixture.js';

/** Tests a service with the one operation `send`, and returns the report. `code` defines `handle(response)`. */
export async function report(code: string, servers: object, replicas = 1, options = {}, files = {}): Promise<string> {
  const folder = writeProject({
    'api.mjs': `${PRELUDE}
      const pool = new (load('pg').Pool)({ host: 'db', user: 'postgres', idleTimeoutMillis: 0 });
      const turn = async (sql) => (await pool.query(sql)).rows[0].n;
      ${code}
      load('http').createServer((_, response) => handle(response).then(() => response.end())).listen(80);`,
    'bank.cjs': "require('http').createServer((_, response) => response.end()).listen(80)",
    'api.test.mjs': `import { simulateServers } from 'orrery/vitest'; import { setTimeout } from 'node:timers/promises';
      simulateServers('api', { setup: () => setTimeout(3000), operations: { send: () => fetch('http://api') } });`,
    ...files,
  });
  const place = { file: join(folder, 'api.test.mjs'), test: 'api', index: 0 };
  const definition = {
    servers: { ...servers, api: { module: './api.mjs', replicas } },
    operations: { send() {} },
    healMs: 1000,
    ...options,
  };
  return (await testOperations(place, definition, 0, async () => [])).report;
}

/** The entries of a report's `accept` lines, sorted. */
export function entriesIn(text: string): readonly string[] {
  const lists = [...text.matchAll(/accept: \['(.*)'\]$/gm)];
  return [...new Set(lists.flatMap(([, list = '']) => list.split("', '")))].sort();
}

export const TURNS = 'CREATE TABLE turns AS SELECT 0 AS n;';
export const NEXT_TURN = "await turn('UPDATE turns SET n = n + 1 RETURNING n')";
/** True only if another request came in between. */
export const WAS_OVERTAKEN = `await turn('TABLE turns') + 1 !== ${NEXT_TURN}`;
