// Each kind of write, in a racy and in a correct service. Both count their requests correctly. The racy one writes only if
// another request came in between, so nothing but that write shows its race. The correct one writes in its first request.
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { hasDatabases, PRELUDE } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';
import { testOperations } from '../../hunt/operations-test.js';
import { writeProject } from '../../process/simulate.fixture.js';
import {
  postgresKinds,
  REDIS_RUNNER,
  redisCommands,
  redisKinds,
  SETTINGS,
  type Kind,
} from '../changes/kinds.fixture.js';
import { POSTGRES_WRITES } from '../changes/postgres/writes.fixture.js';
import { REDIS_FLUSHES, REDIS_UNCOMPARED, REDIS_WRITES } from '../changes/redis/writes.fixture.js';

async function report(code: string, servers: object, replicas = 1): Promise<string> {
  const folder = writeProject({
    'api.mjs': `${PRELUDE}
      const pool = new (load('pg').Pool)({ host: 'db', user: 'postgres', idleTimeoutMillis: 0 });
      const turn = async (sql) => (await pool.query(sql)).rows[0].n;
      ${code}
      load('http').createServer((_, response) => handle().then(() => response.end())).listen(80);`,
    'api.test.mjs': `import { simulateServers } from 'orrery/vitest'; import { setTimeout } from 'node:timers/promises';
      simulateServers('api', { setup: () => setTimeout(3000), operations: { send: () => fetch('http://api') } });`,
  });
  const place = { file: join(folder, 'api.test.mjs'), test: 'api', index: 0 };
  const definition = {
    servers: { ...servers, api: { module: './api.mjs', replicas } },
    operations: { send() {} },
    healMs: 1000,
  };
  return (await testOperations(place, definition, 0, async () => [])).report;
}

const TURNS = 'CREATE TABLE turns AS SELECT 0 AS n;';
const NEXT_TURN = "await turn('UPDATE turns SET n = n + 1 RETURNING n')";

/** @param code Defines `run(write)`. */
async function compare(kinds: readonly Kind[], code: string, servers: object): Promise<void> {
  const service = (condition: string): string => `${code}
    async function handle() {
      if (${condition}) for (const write of ${JSON.stringify(kinds.map(({ write }) => write))}) await run(write);
    }`;
  const racy = await report(service(`await turn('TABLE turns') + 1 !== ${NEXT_TURN}`), servers);
  const entries = racy.match(/add accept: .*/g)?.join() ?? '';
  const unseen = kinds.filter((kind) => !entries.includes(reportedName(kind)));
  expect(
    unseen.map(({ write }) => write),
    racy,
  ).toEqual([]);

  const correct = await report(service(`${NEXT_TURN} === 1`), servers);
  const uncompared = [...correct.matchAll(/wrote to (.*), which Orrery cannot compare/g)].map(([, name]) => name);
  expect(correct).toMatch(new RegExp(`^${uncompared.length} failure`));
  const expected = kinds.flatMap((kind) => kind.uncompared ?? []);
  expect(uncompared, correct).toEqual(expected.length === 0 ? [] : expect.arrayContaining(expected));
}

function reportedName({ name, uncompared }: Kind): string {
  return uncompared ?? (name.startsWith('the_lo_') ? 'pg_largeobject' : name);
}

/** The writes of a batch share one service. A report can tell them apart, and they are all compared or all not. */
function batchesOf(kinds: readonly Kind[]): readonly Kind[][] {
  const batches = Map.groupBy(kinds, (kind, index) => {
    const earlier = kinds.slice(0, index).filter((other) => reportedName(other) === reportedName(kind));
    return `${earlier.length} ${kind.uncompared === undefined}`;
  });
  return [...batches.values()];
}

function compareRedis(kinds: readonly Kind[]): Promise<void> {
  const setups = JSON.stringify(kinds.map(({ setup }) => setup).join(';'));
  const code = `const redis = connectRedis({ host: 'cache' }); ${REDIS_RUNNER} await run(${setups});`;
  return compare(kinds, code, { db: postgres({ init: TURNS }), cache: redis({ settings: { appendonly: 'no' } }) });
}

describe.skipIf(!hasDatabases)('a race shows in every kind of write', { tags: 'long', timeout: 1_800_000 }, () => {
  test('of PostgreSQL', async () => {
    for (const kinds of batchesOf(await postgresKinds(POSTGRES_WRITES))) {
      const db = postgres({ init: TURNS + kinds.map(({ setup }) => setup).join(';'), settings: SETTINGS });
      await compare(kinds, 'const run = (sql) => pool.query(sql);', { db });
    }
  });

  test('of Redis', async () => {
    const commands = await redisCommands();
    for (const kinds of batchesOf(redisKinds([...REDIS_WRITES, ...REDIS_UNCOMPARED], commands, 'key')))
      await compareRedis(kinds);
    for (const kind of redisKinds(REDIS_FLUSHES, commands, 'key'))
      await compareRedis([{ ...kind, setup: `SET ${kind.name} 1` }]);
  });
});

test.skipIf(!hasDatabases)('the id that a replica drew at its start is noise', async () => {
  const code = `const origin = crypto.randomUUID();
    async function handle() {
      await turn('TABLE turns');
      await pool.query("SELECT pg_notify('turns', $1)", [JSON.stringify({ origin, n: ${NEXT_TURN} })]);
    }`;
  expect(await report(code, { db: postgres({ init: TURNS }) }, 2)).toMatch(/^0 failures/);
});
