// Outbox relays that stall or fail between their steps, and `SqlGuard`.
import { setTimeout as sleep } from 'node:timers/promises';
import type * as Pg from 'pg';
import { SqlGuard } from '../../../../../tasks/guards/index.js';
import { OUTBOX_TABLES } from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import { inTransaction, pool } from '../../host/database.js';
import { expect, expectMs, fail, Gate, recordingTask, resultsOf, upTo } from '../expect.js';
import { OwnScheduler } from '../interruptions.js';

type Query = (text: string, values?: unknown[]) => Promise<unknown[]>;

/** A store that keeps runs for an hour (`replacements/history-limits.ts`) has forgotten a run after this long. */
const FORGOTTEN_MS = 125_000;

/** Runs statements on the outbox `name`. */
function queryOn(name: string, client: Pg.Pool | Pg.PoolClient = pool()): Query {
  return async (text, values) => (await client.query(text.replaceAll('orrery_outbox', name), values)).rows;
}

function committed<T>(name: string, work: (transaction: Query) => Promise<T>): Promise<T> {
  return inTransaction((client) => work(queryOn(name, client)));
}

/** Creates an outbox that the application's relays do not serve. */
async function createOutbox(name: string): Promise<Query> {
  const query = queryOn(name);
  await query(OUTBOX_TABLES);
  return query;
}

/** `SqlGuard` refuses an older fencing token, and all but the first write of an idempotency key. */
async function guards(): Promise<void> {
  const guarded = (ask: (guard: SqlGuard) => Promise<boolean>): Promise<boolean> =>
    committed('', (query) => ask(new SqlGuard('postgresql', query)));
  for (const [resource, fencingToken, isNewest] of [
    ['a', 9, true],
    ['a', 9, true],
    ['a', 11, true],
    ['a', 10, false],
    ['b', 1, true],
  ] as const)
    expect(
      `whether ${fencingToken} is the newest token of ${resource}`,
      await guarded((guard) => guard.isNewest(resource, { fencingToken })),
      isNewest,
    );
  const firsts = await Promise.all(upTo(2).map(() => guarded((guard) => guard.isFirst({ idempotencyKey: 'twice' }))));
  expect('the first writes of one key', firsts.filter(Boolean).length, 1);
}

/**
 * Each row starts one run. That holds if a relay stalls after it has claimed the row, or cannot delete it, until the
 * store has forgotten the run.
 */
export async function outbox(): Promise<void> {
  await guards();
  const own = await new OwnScheduler((scheduler) => recordingTask(scheduler, 'row'), { history: { hours: 1 } }).start();
  const { scheduler } = own;
  const { task, seen } = own.tasks;
  const stalling = await createOutbox('stalling');
  const failing = await createOutbox('failing');
  const claimed = new Gate();
  const forgotten = new Gate();
  const rarely = { pollMs: 60_000 };

  // The slow relay claims the first row, and then hangs. A healthy relay must take it over, and serve the other rows.
  const stalled = await committed('stalling', (transaction) => task.submit('stalled', { transaction }));
  const slow = scheduler.relay(async (text, values) => {
    const rows = await stalling(text, values);
    if (JSON.stringify(rows).includes(stalled.id)) {
      claimed.open();
      await forgotten.opened;
    }
    return rows;
  }, rarely);
  await claimed.opened;
  const submittedMs = performance.now();
  const runs = await committed('stalling', async (transaction) => [
    await task.submit('delayed', { transaction, delayMs: 4_000 }),
    ...(await task.submitMany(upTo(5), { transaction })),
  ]);
  await sleep(2_000);
  const healthy = scheduler.relay(stalling, { pollMs: 3_000 });

  // The broken relay submits its row, but cannot delete it.
  let canDelete = false;
  runs.push(await committed('failing', (transaction) => task.submit('undeleted', { transaction })));
  const broken = scheduler.relay(
    (text, values) => (text.startsWith('DELETE') && !canDelete ? fail() : failing(text, values)),
    rarely,
  );
  await resultsOf([stalled, ...runs]);
  const startMs = (input: unknown): number => itemAt(seen.startsMs, seen.inputs.indexOf(input)) - submittedMs;
  expectMs('the wait of a backlog of rows', Math.max(...upTo(5).map(startMs)), 2_000, 1_500);
  expectMs('the delay of a row', startMs('delayed'), 4_000);
  expectMs('the takeover of a claimed row', startMs('stalled'), 10_000, 4_000);
  await sleep(15_000);
  await healthy.close();

  // Once the store has forgotten the runs, both relays recover. None of the eight rows may start a second run.
  await sleep(FORGOTTEN_MS - (performance.now() - submittedMs));
  canDelete = true;
  await failing('UPDATE orrery_outbox SET next_try_at = now()');
  await broken.close();
  scheduler.relay(failing);
  forgotten.open();
  await sleep(1_500);
  await slow.close();
  expect(
    'the runs and rows after retention',
    [seen.inputs.length, await stalled.state(), await failing('SELECT id FROM orrery_outbox')],
    [8, undefined, []],
  );
  await own.close();
}
