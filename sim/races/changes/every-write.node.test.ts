// Makes every kind of write, and checks that the change log reports it. operations/every-write.node.test.ts has the same writes in services.
import { describe, expect, test } from 'vitest';
import { databaseScenario, hasDatabases } from '../../database/database.fixture.js';
import { postgres, redis } from '../../database/databases.js';
import { simulate } from '../../process/simulate.fixture.js';
import { AcceptList } from '../operations/outcome/accept-list.js';
import { Comparison } from '../operations/outcome/comparison.js';
import { Noise } from '../operations/outcome/noise.js';
import { POSTGRES_NON_WRITES, POSTGRES_WRITES } from './postgres/writes.fixture.js';
import {
  REDIS_CLUSTER_WRITES,
  REDIS_FLUSHES,
  REDIS_NON_WRITES,
  REDIS_UNCOMPARED,
  REDIS_WRITES,
} from './redis/writes.fixture.js';
import {
  commandsOf,
  postgresKinds,
  REDIS_RUNNER,
  redisCommands,
  redisKinds,
  SETTINGS,
  type Kind,
} from './kinds.fixture.js';

const STEP_MS = 400;

/** Runs each step on one boot, and returns the rows that the log reports after it. `undo` follows unless the step `lasts`. */
async function rowsAfter(database, prelude: string, steps: readonly { write: string; lasts?: boolean }[]) {
  const client = `${prelude}
    for (const [index, { write }] of ${JSON.stringify(steps)}.entries()) {
      await sleep(3000 + ${STEP_MS} * index - performance.now());
      await run(write).catch((error) => assert.fail(write + ': ' + error.message));
    }`;
  const request = (atMs: number, changes: string) => ({
    atMs,
    to: 'db/process',
    message: { type: 'message', value: { changes } },
  });
  const requests = steps.flatMap(({ lasts }, index) =>
    (lasts ? ['read'] : ['read', 'undo']).map((changes) => request(3300 + STEP_MS * index, changes)),
  );
  const setup = () => ({
    nodes: [{ id: 'db' }, { id: 'app', role: 'client' }],
    workload: [request(2800, 'start'), ...requests],
  });
  const options = { setup, faultMs: 4000 + STEP_MS * steps.length, latencyMs: { min: 1, max: 1 } };
  const scenario = databaseScenario(database, { app: client }, options);
  const { violation, observations } = await simulate(scenario, { seed: 1 }, { narrate: false });
  expect(violation).toBeUndefined();
  expect(observations.flatMap(({ error }) => error ?? [])).toEqual([]);
  return observations.flatMap(({ rows }) => (rows ? [JSON.parse(rows)] : []));
}

/** A write that can be undone runs three times. The first two show its noise, and the third must equal them. */
async function check(database, prelude: string, nonWrites: readonly Kind[], kinds: readonly Kind[]) {
  const undone = kinds.filter(({ revert }) => revert === undefined);
  const lasting = kinds.filter(({ revert }) => revert !== undefined);
  const rows = await rowsAfter(database, prelude, [
    ...undone.flatMap((kind) => [kind, kind, kind]),
    ...nonWrites,
    ...lasting.flatMap(({ write, revert }) => [write, revert].map((each) => ({ write: each, lasts: true }))),
  ]);
  const uncomparedIn = (some) => some.filter(({ kind }) => kind === 'uncompared').map(({ name }) => name);
  for (const { write, uncompared } of undone) {
    const [first, second, third] = rows.splice(0, 3);
    const comparison = new Comparison(new Noise(), new AcceptList([]));
    comparison.noise.learn(first, second, { isSameBoot: true });
    // A flush also removes the arrays, which are not compared.
    const names = uncomparedIn(first).filter((name) => name === uncompared || !name.endsWith('array'));
    expect.soft([...new Set(names)], write).toEqual(uncompared ? [uncompared] : []);
    expect.soft(comparison.differences(first, []), write).not.toEqual([]);
    if (!uncompared) expect.soft(comparison.differences(first, third), write).toEqual([]);
  }
  for (const { write } of nonWrites) expect.soft(rows.shift(), write).toEqual([]);
  let earlier = [];
  for (const { write, uncompared } of lasting) {
    const [after, reverted] = rows.splice(0, 2).map(uncomparedIn);
    expect.soft(earlier, `before ${write}`).toEqual([]);
    expect.soft(after, write).toContain(uncompared);
    earlier = reverted;
  }
}

describe.skipIf(!hasDatabases)('the change log reports every kind of write', () => {
  test('of PostgreSQL', async () => {
    const [nonWrites, kinds] = await Promise.all([POSTGRES_NON_WRITES, POSTGRES_WRITES].map(postgresKinds));
    const init = [...nonWrites, ...kinds].map(({ setup }) => setup).join(';');
    const prelude = `const db = await connect(); const run = (sql) => db.query(sql);`;
    await check(postgres({ init, settings: SETTINGS }), prelude, nonWrites, kinds);
  });

  test('but no notification of a transaction that fails when it commits', async () => {
    const prelude = `const [a, b] = [await connect(), await connect()];
      async function run() {
        for (const each of [a, b]) await each.query('BEGIN ISOLATION LEVEL SERIALIZABLE; INSERT INTO t SELECT count(*) FROM t; NOTIFY t');
        assert.deepEqual([await a.outcome('COMMIT'), await b.outcome('COMMIT')], ['ok', '40001']);
      }`;
    const [rows] = await rowsAfter(postgres({ init: 'CREATE TABLE t (n int)' }), prelude, [{ write: '' }]);
    expect(rows.map(({ name }) => name)).toEqual(['NOTIFY t', 't']);
  });

  test('of Redis', async () => {
    const commands = await redisCommands();
    const all = commands.flatMap((command) => (command[9]?.length > 0 ? command[9] : [command]));
    const covered = [
      ...REDIS_WRITES,
      ...REDIS_FLUSHES,
      ...REDIS_NON_WRITES,
      ...REDIS_UNCOMPARED,
      ...REDIS_CLUSTER_WRITES,
    ].flatMap(commandsOf);
    const isCovered = (name: string) =>
      covered.some((line) => `${line.toLowerCase()} `.startsWith(`${name.replace('|', ' ')} `));
    const writers = all.filter(([, , flags]) => flags.includes('write') && !flags.includes('module'));
    expect.soft(writers.map(([name]) => name).filter((name) => !isCovered(name))).toEqual([]);

    const [nonWrites, kinds] = [REDIS_NON_WRITES, [...REDIS_WRITES, ...REDIS_FLUSHES, ...REDIS_UNCOMPARED]].map(
      (lines, index) => redisKinds(lines, commands, `list${index}`),
    );
    const setups = [...nonWrites, ...kinds].map(({ setup }) => setup).join(';');
    const prelude = `const redis = connectRedis(); ${REDIS_RUNNER} await run(${JSON.stringify(setups)});`;
    await check(redis({ settings: { appendonly: 'no' } }), prelude, nonWrites, kinds);
  });
});
