import { statfsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder } from '../../../tasks/open-schedulers.fixture.js';
import { archived, finishedRun } from '../runs.fixture.js';
import { OPERATIONS } from './operations.js';
import { prepareTables } from './schema.js';
import { SqliteDatabase } from './sqlite.js';

vi.mock('node:fs', { spy: true });

async function emptyDatabase(): Promise<SqliteDatabase> {
  const db = new SqliteDatabase(join(temporaryFolder(), 'runs.sqlite'));
  onTestFinished(() => db.close());
  await prepareTables(db, 'c');
  return db;
}

const runs = (count: number) =>
  Array.from({ length: count }, (_, at) => archived(finishedRun({ task: 'a', endedMs: 1e6 + at })));

it("the archive leaves the end of the disk to the node's log", async () => {
  const db = await emptyDatabase();
  vi.mocked(statfsSync).mockReturnValueOnce({ bsize: 1_000, blocks: 1_000_000, bavail: 99_000 } as never);
  await expect(OPERATIONS.copy(db, runs(1), 0)).rejects.toThrow('has 99 MB free, and the archive leaves 100 MB');
});

it('a write that fills the disk leaves nothing behind, and succeeds later', async () => {
  const db = await emptyDatabase();
  const batch = runs(1_000);
  await db.query('PRAGMA max_page_count = 60');
  await expect(OPERATIONS.copy(db, batch, 0)).rejects.toThrow('disk is full');
  expect((await OPERATIONS.search(db, { limit: 1 })).runs).toEqual([]);
  await db.query('PRAGMA max_page_count = 30000');
  await OPERATIONS.copy(db, batch, 0);
  expect(await OPERATIONS.series(db, { fromMs: 0, toMs: 1, bucketMs: 86_400_000 })).toMatchObject([
    { succeeded: 1_000 },
  ]);
});

it.each([
  [{}, 'orrery_runs_by_state (state=? AND ended_ms>? AND ended_ms<?)'],
  [{ task: 'a', workflows: true }, 'orrery_runs_by_task (task=? AND state=? AND ended_ms>? AND ended_ms<?)'],
  [{ task: 'a', key: 'k' }, 'PRIMARY KEY (tag=? AND state=? AND ended_ms>? AND ended_ms<?)'],
  [
    { namespace: 'n', before: { atMs: 1, executionId: 'a=1' } },
    'PRIMARY KEY (tag=? AND state=? AND ended_ms>? AND ended_ms<?)',
  ],
])('the search %o reads a range of one index', async (filter, index) => {
  const db = await emptyDatabase();
  const query = vi.spyOn(db, 'query');
  await OPERATIONS.search(db, { limit: 1, state: 'FAILED', ...filter });
  const [sql, parameters] = query.mock.lastCall!;
  const plan = (await db.query<{ detail: string }>(`EXPLAIN QUERY PLAN ${sql}`, parameters)).map(
    ({ detail }) => detail,
  );
  expect(plan[0]).toContain(index);
  expect(plan.join()).not.toMatch(/SCAN|B-TREE FOR ORDER BY/);
});
