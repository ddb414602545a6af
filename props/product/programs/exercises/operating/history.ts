// Exercises of the data that retention, the archive and a backup keep. An hour of history lasts a minute here
// (`replacements/history-limits.ts`).
import { rmSync, writeFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Series, TaskStatsList } from '../../../../../service/http/api/history-routes.js';
import type { Run, Scheduler } from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import { collect } from '../../host/probes.js';
import { api, createToken, open, statusOf } from '../api.js';
import {
  expect,
  expectSoon,
  fail,
  LEAP_DAY,
  ONCE,
  outcomeOf,
  REACTION_MS,
  resultsOf,
  untilAborted,
  upTo,
} from '../expect.js';
import { OwnScheduler } from '../interruptions.js';
import { FAR_AHEAD, idsOf, linesOf, resultOf } from './parts.js';
import { served } from './served.js';

/** The simulated time that one hour of history lasts. */
const HOUR_MS = 60_000;
/** The store drops a run within this time, if it keeps runs for an hour. */
const EXPIRED_MS = 2 * HOUR_MS + 10_000;
const VALUE = new Map([[1n, new Date(7)]]);
/** Only the step's own run keeps a result of this size. */
const LARGE = 'x'.repeat(40_000);

/** `echo` fails on null. `flow` pauses itself halfway, so that it stays open. `fenced` hangs in its first attempt. */
function register(scheduler: Scheduler) {
  const echo = scheduler.handle(
    'echo',
    (input: unknown, { log }) => {
      log.info('echoed');
      return input ?? fail();
    },
    ONCE,
  );
  // Stays open until the signal `go`, and then needs its child's old result and the buffered signal `early`.
  const late = scheduler.durable('late', async (_input: null, run) => {
    const first = await run.call('child', echo, VALUE);
    await run.waitFor('go');
    return [first, await run.waitFor('early')];
  });
  const undone: unknown[] = [];
  const flow = scheduler
    .workflow<boolean>('flow')
    .step('first', [], (fails) => (fails ? LARGE : VALUE), { undo: (_fails, result) => undone.push(result) })
    .step('pauses', [], () => sleep(200).then(() => scheduler.task('flow').pause()))
    .step('last', ['pauses'], (fails) => (fails ? fail() : VALUE), ONCE);
  const rolled = scheduler.handle('rolled', () => 'stable', {
    rollout: { versions: [{ name: 'next', run: scheduler.handle('next', () => 'next'), weight: 100 }] },
  });
  const fenced = scheduler.handle('fenced', (_input: null, { attempt, fencingToken, signal }) =>
    attempt === 1 ? untilAborted(signal) : fencingToken,
  );
  // Returns its fencing token. It ignores its input, so `bySize` also uses it to fill the store.
  const token = scheduler.handle('token', (_input: unknown, { fencingToken }) => fencingToken);
  return { echo, late, flow, undone, rolled, fenced, token };
}

type Own = OwnScheduler<ReturnType<typeof register>>;

function statesOf({ scheduler }: Own, runs: readonly Run<unknown>[]): Promise<unknown[]> {
  return Promise.all(runs.map(({ id }) => scheduler.run(id).state()));
}

/**
 * Starts work that depends on finished runs and old records. The returned function finishes and checks it. `when` names
 * the occasion in reports, such as `after a restore`.
 */
async function leaveOpenWork(own: Own): Promise<(when: string) => Promise<void>> {
  const { echo, late, flow, rolled } = own.tasks;
  const [keyed, durable, workflow, saga, delayed] = await Promise.all([
    echo.submit(1, { key: 'kept' }),
    late.submit(null),
    flow.submit(false),
    flow.submit(true),
    echo.submit(1, FAR_AHEAD),
  ]);
  await Promise.all([
    keyed.result(),
    durable.signal('early', VALUE),
    rolled.versions.rollBack('next', { force: true }),
  ]);
  await sleep(REACTION_MS);
  return async (when) => {
    const { scheduler, tasks } = own;
    expect(`the open runs ${when}`, await statesOf(own, [workflow, delayed]), ['RUNNING', 'PENDING']);
    expect(`whether a key is known ${when}`, (await tasks.echo.submit(2, { key: 'kept' })).isDuplicate, true);
    expect(`the version ${when}`, await resultOf(tasks.rolled.submit(null)), 'stable');
    await Promise.all([scheduler.run(durable.id).signal('go'), tasks.flow.resume()]);
    expect(`the results ${when}`, await resultsOf([scheduler.run(durable.id), scheduler.run(workflow.id)]), [
      [VALUE, VALUE],
      { first: VALUE, pauses: null, last: VALUE },
    ]);
    expect(`a saga ${when}`, [await resultsOf([scheduler.run(saga.id)]), tasks.undone], [['FAILED'], [LARGE]]);
  };
}

/** The store drops old runs, but keeps open work and the keys that still apply. */
async function byAge(): Promise<void> {
  const own = await new OwnScheduler(register, { history: { hours: 2 } }).start();
  const finish = await leaveOpenWork(own);
  const reusable = own.scheduler.task('unhandled', { dedupeWhileOpen: true });
  const runs = await own.tasks.echo.submitMany([1, 2, 3, null]);
  const lasting = own.scheduler.task('echo', { dedupeForMs: 9 * HOUR_MS });
  await resultsOf([...runs, await lasting.submit(1, { key: 'lasting' })]);
  await (await reusable.submit(1, { key: 'reused' })).cancel();
  await reusable.submit(2, { key: 'reused' });
  await sleep(2 * HOUR_MS - 5_000);
  expect('whether a young run is gone', (await statesOf(own, runs)).includes(undefined), false);
  const young = await own.tasks.echo.submit(1);
  await sleep(HOUR_MS + 15_000);
  expect('the states of old and young runs', await statesOf(own, [...runs, young]), [
    ...upTo(4).map(() => undefined),
    'SUCCEEDED',
  ]);
  expect('whether a reused key is still held', (await reusable.submit(3, { key: 'reused' })).isDuplicate, true);
  expect('whether a key outlasts its run', (await lasting.submit(2, { key: 'lasting' })).isDuplicate, true);
  await finish('after retention');
  await own.close();
}

/** The store drops its oldest runs when they exceed their limit, but no key, and no run within its first minute. */
async function bySize(): Promise<void> {
  const own = await new OwnScheduler(register, { history: { megabytes: 1 } }).start();
  // The keys sort against their age, so dropping the runs in key order would drop the wrong ones.
  const submit = (index: number) => own.tasks.token.submit('x'.repeat(200_000), { key: `k${9 - index}` });
  const runs = [];
  for (const index of upTo(5)) runs.push(await submit(index).finally(() => sleep(REACTION_MS)));
  await sleep(50_000);
  expect('the runs within their first minute', await statesOf(own, runs), Array(5).fill('SUCCEEDED'));
  await own.close();
  await own.start();
  await sleep(EXPIRED_MS);
  expect('the runs that fit into a megabyte', idsOf(await collect(own.scheduler.runs({}))), idsOf(runs.slice(3)));
  expect('the remembered keys', [(await submit(2)).isDuplicate, (await submit(1)).isDuplicate], [true, true]);
  await own.close();
}

export async function retention(): Promise<void> {
  await Promise.all([byAge(), bySize()]);
}

/** Runs that have left the store can still be listed, counted, read and retried. A lost archive is a reported gap. */
export async function archivedRuns(): Promise<void> {
  const { settings, base } = served();
  const own = await new OwnScheduler(register, {
    ...settings,
    history: { hours: 1 },
    archive: { successDays: 7, failureDays: 7 },
  }).start();
  const runs = [
    ...(await own.tasks.echo.submitMany([VALUE, null])),
    await own.tasks.echo.submit(1, { namespace: 'other' }),
  ];
  await resultsOf(runs);
  await own.close();
  // The archive must catch up with these runs.
  await own.start({ archive: { enabled: false } });
  const missed = await own.tasks.echo.submitMany(upTo(5));
  await resultsOf(missed);
  await own.close();
  await own.start();
  await sleep(EXPIRED_MS);
  // The ids of all listed runs, and whether the list reported a gap.
  const list = async (): Promise<unknown[]> => {
    let hasGap = false;
    return [idsOf(await collect(own.scheduler.runs({ onGap: () => (hasGap = true) }))), hasGap];
  };
  expect('the archived runs', await list(), [idsOf([...runs, ...missed]), false]);
  const { tasks } = await api<TaskStatsList>(`GET ${base}history/tasks`);
  expect(
    'the statistics of archived runs',
    tasks.map(({ task, succeeded, failed }) => [task, succeeded, failed]),
    [
      ['echo', 6, 1],
      ['other:echo', 1, 0],
    ],
  );
  for (const [query, count] of [
    ['', 8],
    ['task=echo', 7],
    ['namespace=other', 1],
    [`fromMs=${Date.now() - 1_000}`, 0],
  ] as const) {
    const { buckets } = await api<Series>(`GET ${base}history/series?${query}`);
    expect(
      `the runs in the series for "${query}"`,
      buckets.reduce((sum, { succeeded, failed }) => sum + succeeded + failed, 0),
      count,
    );
  }
  const good = own.scheduler.run(itemAt(runs, 0).id);
  const bad = own.scheduler.run(itemAt(runs, 1).id);
  expect(
    'an archived run',
    [await good.result(), await linesOf(good), await good.cancel(), await outcomeOf(bad.result())],
    [VALUE, ['echoed'], false, 'FAILED'],
  );
  const retries = [await good.retry({ fresh: true }), await bad.retry({ input: new Set([1]) })];
  expect('the retries of archived runs', await resultsOf(retries), [VALUE, new Set([1])]);
  await own.close();
  rmSync(`${own.folder}/archive`, { recursive: true });
  await own.start();
  await expectSoon('the runs and gaps of a new archive', list, [idsOf(retries), true]);
  await own.close();
}

/** Runs `orrery restore` into a new folder, which the next start uses. */
async function restore(own: Own, backup: Buffer): Promise<void> {
  own.folder += '-restored';
  writeFileSync('/tmp/own.backup', backup);
  writeFileSync(
    '/tmp/own.json',
    JSON.stringify({
      node: 'n1',
      cluster: 'single',
      coordinator: 'raft',
      listen: '127.0.0.1:0',
      dataDirectory: own.folder,
    }),
  );
  const { runCommandLine } = await import(new URL('../../../../../cli/command-line.js', import.meta.url).href);
  await runCommandLine([
    'restore',
    '/tmp/own.backup',
    '--config',
    '/tmp/own.json',
    '--pause-schedules',
    '--no-pause-tasks',
  ]);
}

/** A backup of a busy scheduler restores its runs, logs, tokens and schedules, and raises the fencing tokens. */
export async function backups(): Promise<void> {
  const { settings, base } = served();
  const own = await new OwnScheduler(register, { ...settings, archive: {} }).start();
  const { echo, fenced, token } = own.tasks;
  const finish = await leaveOpenWork(own);
  const [done, running, reader] = await Promise.all([
    echo.submit(VALUE),
    fenced.submit(null),
    createToken('kept', 'reader', {}, base),
    echo.schedule('leap', LEAP_DAY, 1),
  ]);
  await sleep(2 * REACTION_MS);
  // These runs move between keys while the backup reads its pages. One that it finds running needs a second attempt.
  const moving = await own.scheduler
    .task('echo', { limit: { concurrency: 1 }, retry: { maxAttempts: 2 } })
    .submitMany(upTo(16));
  const backup = await buffer(await open(`POST ${base}backup`));
  await running.cancel();
  const lastToken = await resultOf(token.submit(null));
  await own.close();
  await restore(own, backup);
  const { scheduler } = await own.start();
  expect('a restored token', await statusOf(`GET ${base}status`, undefined, reader), 200);
  expect(
    'a restored run',
    [await scheduler.run(done.id).result(), await linesOf(scheduler.run(done.id))],
    [VALUE, ['echoed']],
  );
  expect(
    'whether a restore raises the fencing tokens',
    (await scheduler.run<number>(running.id).result()) > lastToken,
    true,
  );
  expect('whether a restored schedule is paused', (await scheduler.schedules.get('leap'))?.isPaused, true);
  expect('the runs that moved during a backup', await resultsOf(moving.map(({ id }) => scheduler.run(id))), upTo(16));
  await finish('after a restore');
  const listed = await collect(scheduler.runs({}));
  expect(
    'the repeated and the open runs after a restore',
    [listed.length - new Set(idsOf(listed)).size, listed.filter(({ endedAt }) => !endedAt).length],
    [0, 1],
  );
  await own.close();
}
