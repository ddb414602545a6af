import { describe, expect, test } from 'vitest';
import { databaseScenario, hasDatabases } from '../../database/database.fixture.js';
import { simulate } from '../../process/simulate.fixture.js';
import { postgres, redis } from '../../user-index.js';
import { processStepsOf } from '../process/process-steps.js';
import { findConflict } from './find-conflict.js';

const init = 'create table t as select generate_series(1, 2) as id, 0 as n';

async function conflictOf(clients: Record<string, string>, database = postgres({ init })) {
  const { result, violation } = await simulate(databaseScenario(database, clients));
  expect(violation).toBeUndefined();
  const conflict = findConflict(processStepsOf(result.narration), {
    kind: 'always',
    atMs: result.simulatedMs,
    message: '',
  });
  const rows = conflict?.rows.flatMap(({ column, lines }) =>
    lines.filter(({ kind }) => kind !== 'origin').map(({ text }) => `${'AB'[column]} ${text}`),
  );
  return conflict && [conflict.summary, ...rows].join('\n');
}

describe.skipIf(!hasDatabases)('the conflict in an explanation', () => {
  test('shows who waited for whom in a deadlock', async () => {
    const update = (startMs: number, ids: number[]) => `
      const db = await connect();
      await sleep(${startMs});
      await db.query('begin');
      for (const id of [${ids}]) await db.outcome('update t set n = 1 where id = ' + id), await sleep(500);
      await db.query('commit');`;
    expect(await conflictOf({ a: update(0, [1, 2]), b: update(200, [2, 1]) })).toMatch(
      /^Deadlock: A failed while[^]*id = 2\nA waits for a lock\nB .*id = 1\nB waits for a lock that a#1 holds\nA → ERROR 40P01.*\nB → UPDATE 1/,
    );
  });

  test('shows a write that was repeated after an unknown outcome', async () => {
    const client = `for (const query_timeout of [200, 2000]) {
      const db = await connect({ query_timeout });
      await db.outcome('update t set n = n + 1 from pg_sleep(0.5)');
      await db.end();
      await sleep(1000);
    }`;
    expect(await conflictOf({ client })).toMatch(
      /^Possible duplicate.*\nA update.*\nA .*\(no.*\nB update.*\nB → UPDATE 2$/,
    );
  });

  test('says that a lock had expired', async () => {
    const program = (startMs: number) => `const db = connectRedis();
      await sleep(${startMs});
      await db.set('lock', 1, 'PX', 200, 'NX');
      await sleep(500);
      await db.incr('n');`;
    expect(await conflictOf({ a: program(0), b: program(300) }, redis())).toMatch(
      /B SET lock.*\nB A's lock had expired after 200 ms/,
    );
  });

  test('shows a write between a read and its use, but no write that came afterwards', async () => {
    const withWriteAfter = (delayMs: number) => ({
      a: `const db = connectRedis();\nawait db.get('k');\nawait sleep(500);\nawait db.set('k', 'old');`,
      b: `const db = connectRedis();\nawait sleep(${delayMs});\nawait db.del('k');`,
    });
    expect(await conflictOf(withWriteAfter(250), redis())).toMatch(/A GET k\nA → nil\nB DEL k\nB → 0\nA SET k old/);
    expect(await conflictOf(withWriteAfter(900), redis())).toBeUndefined();
  });
});
