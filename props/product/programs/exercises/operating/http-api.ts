// Exercises of an operator's work through the HTTP API.
import { createInterface } from 'node:readline';
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TaskStatsList } from '../../../../../service/http/api/history-routes.js';
import type { TaskList } from '../../../../../service/http/api/response-schemas.js';
import type { Change } from '../../../../../service/http/changes/change.js';
import type { MatchingResponse } from '../../../../../service/http/dashboard/bulk-routes.js';
import type { Scheduler } from '../../../../../tasks/index.js';
import { itemAt, lastOf, required } from '../../../../required.js';
import { application } from '../../environment.js';
import { collect } from '../../host/probes.js';
import { api, control, createToken, open, remoteScheduler, statusOf, submitFile } from '../api.js';
import {
  allSucceed,
  expect,
  expectMs,
  expectSoon,
  fail,
  Gate,
  LEAP_DAY,
  ONCE,
  outcomeOf,
  REACTION_MS,
  recordingTask,
  resultsOf,
  upTo,
  HOLD,
} from '../expect.js';
import { idsOf } from './parts.js';

const PAGES_MAX = 50;

/** Reads all pages of a list. `parameter` is the name under which the request takes a page's `next`. */
async function pagesOf<Page extends { readonly next: string | null }>(
  line: string,
  parameter: string,
): Promise<Page[]> {
  const pages = [await api<Page>(line)];
  while (pages.length < PAGES_MAX) {
    const { next } = lastOf(pages);
    if (next === null) break;
    pages.push(await api<Page>(`${line}&${parameter}=${encodeURIComponent(next)}`));
  }
  return pages;
}

/** A bulk change affects exactly the runs that match, and only once. A dry run only lists them. */
export async function bulkChanges(scheduler: Scheduler): Promise<void> {
  const { task, seen, gate, started } = recordingTask(scheduler, 'bulk');
  const change = async (route: string): Promise<string[]> =>
    (await pagesOf<MatchingResponse>(`POST bulk/${route}&task=bulk&attributes=lot=a`, 'cursor'))
      .flatMap(({ results }) => results.map(({ executionId, error }) => error ?? executionId))
      .sort();
  // The runs are cancelled before they are due, and their retries keep the due time.
  const later = { delayMs: 5_000 };
  const lot = { attributes: { lot: 'a' } };
  // The filter must spare a run that is too old, and one with another attribute.
  const spared = [await task.submit('older', { ...later, ...lot })];
  const fromMs = Date.now() + 200;
  await sleep(400);
  spared.push(await task.submit('other lot', later));
  const runs = [await task.submit(HOLD, lot), ...(await task.submitMany(upTo(5), { ...later, ...lot }))];
  await started(1);
  expect('a bulk change without a filter', await statusOf('POST bulk/cancel-matching'), 400);
  for (const dryRun of [true, false])
    expect(
      `the cancelled runs with dryRun=${dryRun}`,
      await change(`cancel-matching?fromMs=${fromMs}&dryRun=${dryRun}`),
      idsOf(runs),
    );
  gate.open();
  // A dry run, the real retry, and a second one that finds nothing left.
  for (const [dryRun, expected] of [
    [true, runs],
    [false, runs],
    [false, []],
  ] as const)
    expect(
      `the retried runs with dryRun=${dryRun}`,
      await change(`retry-matching?state=cancelled&dryRun=${dryRun}`),
      idsOf(expected),
    );
  // Changes by id. The repeated retry has no effect.
  for (const route of ['cancel', 'retry?submission=once', 'retry?submission=once'])
    await api(`POST bulk/${route}`, { executionIds: idsOf(spared) });
  await sleep(later.delayMs);
  // The held run has started twice, and the five delayed and two spared runs once each.
  await started(9);
  await api(`POST tasks/${itemAt(spared, 0).id}/run`, { input: 'new' });
  await sleep(REACTION_MS);
  expect(
    'the inputs after bulk changes',
    seen.inputs.map(String).sort().join(),
    '0,1,2,3,4,hold,hold,new,older,other lot',
  );
}

/** A bulk change takes a workflow or a durable run as a whole. */
export async function bulkKinds(scheduler: Scheduler): Promise<void> {
  const calls: string[] = [];
  const options = { namespace: 'kinds' };
  const failOnce = (name: string): unknown => {
    const isFirst = !calls.includes(name);
    calls.push(name);
    return isFirst ? fail() : true;
  };
  const child = scheduler.handle('kind-child', failOnce, ONCE);
  const parent = scheduler.durable('kind-parent', async (_input: null, run) => {
    await run.step('kept', () => calls.push('kept'));
    await run.call('child', child, 'child');
  });
  const saga = scheduler.durable('kind-saga', async (_input: null, run) => {
    await run.step('booked', () => 1, { undo: () => calls.push('undo') });
    await run.waitFor('never');
  });
  const flow = scheduler.workflow<null>('kind-flow').step('only', [], () => failOnce('step'), ONCE);
  const waiting = await saga.submit(null, options);
  const failed = [await parent.submit(null, options), await flow.submit(null, options)];
  await resultsOf(failed);
  const change = async (route: string): Promise<MatchingResponse['results']> =>
    (await pagesOf<MatchingResponse>(`POST bulk/${route}&namespace=kinds&name=kind-`, 'cursor')).flatMap(
      ({ results }) => results,
    );
  const retried = await change('retry-matching?fromFailedStep=true');
  expect('the runs that a filter retries', retried.map(({ executionId }) => executionId).sort(), idsOf(failed));
  await allSucceed(retried.map(({ retriedAs }) => scheduler.run(required(retriedAs, 'the id of a retry'))));
  expect('a second retry by filter', await change('retry-matching?state=failed'), []);
  await change('cancel-matching?force=true');
  expect(
    'the calls after bulk changes',
    [await resultsOf([waiting]), calls.sort()],
    [['CANCELLED'], ['child', 'child', 'kept', 'step', 'step']],
  );
}

/** Lists, the change stream, statistics, the status and the metrics all agree about nine runs. */
export async function monitoring(scheduler: Scheduler): Promise<void> {
  const task = scheduler.handle('watched', (index: number) => (index < 3 ? sleep(300) : fail()), {
    retry: { maxAttempts: 2, initialMs: 10 },
  });
  const stream = await open('GET changes?task=watched');
  const states = new Map<string, string>();
  const ready = new Gate();
  createInterface({ input: stream })
    .on('error', () => undefined)
    .on('line', (line) => {
      if (!line.startsWith('data:')) return;
      const { type, execution: run } = JSON.parse(line.slice('data:'.length)) as Change;
      if (type === 'ready') ready.open();
      if (run) states.set(run.executionId, run.state);
    });
  await ready.opened;
  // Three runs succeed, and two fail twice. Of four delayed runs, one is cancelled.
  const ended = await task.submitMany(upTo(5));
  const pending = await task.submitMany(upTo(4), { delayMs: 3_600_000 });
  await resultsOf([...ended, await scheduler.task('days').submit(1)]);
  await itemAt(pending, 0).cancel();
  await sleep(1_000);
  const byState = {
    SUCCEEDED: ended.slice(0, 3),
    FAILED: ended.slice(3),
    CANCELLED: pending.slice(0, 1),
    PENDING: pending.slice(1),
  };
  for (const [state, runs] of Object.entries(byState)) {
    const pages = await pagesOf<TaskList>(
      `GET tasks?task=watched&state=${state.toLowerCase()}&limit=${randomInt(1, 4)}`,
      'before',
    );
    expect(
      `the pages of ${state} runs`,
      pages.flatMap(({ tasks }) => tasks.map(({ executionId }) => executionId)).sort(),
      idsOf(runs),
    );
    expect(
      `the streamed ${state} runs`,
      [...states.keys()].filter((id) => states.get(id) === state).sort(),
      idsOf(runs),
    );
  }
  stream.destroy();
  const overview = await api<TaskList>('GET tasks?task=watched&limit=2');
  expect(
    'the first page of all states',
    [overview.tasks.length, typeof overview.next, typeof overview.nextPending],
    [4, 'string', 'string'],
  );
  const [stats] = (await api<TaskStatsList>('GET history/tasks?name=watched')).tasks;
  expect(
    'the statistics',
    [stats?.succeeded, stats?.failed, stats?.cancelled, stats?.recent.length, stats?.lastFailure?.reason],
    [3, 2, 1, 6, 'unlucky'],
  );
  expectMs('the typical duration', Number(stats?.typicalMs), 300);
  expect('the waiting runs in the status', (await api<{ waiting: number }>('GET status')).waiting, 3);
  const metrics = await api<string>('GET /metrics');
  const counts = ['succeeded', 'failed'].map(
    (name) => new RegExp(`attempts_${name}_total{.*"watched".*} (\\d+)`).exec(metrics)?.[1],
  );
  // Each member counts the attempts of its own workers.
  if (application.members.length === 1) expect('the counted attempts', counts, ['3', '4']);
  await Promise.all(pending.map((run) => run.cancel()));
}

/** Each role can make only its own requests. A token can also be confined to a namespace, expire or be revoked. */
export async function tokens(scheduler: Scheduler): Promise<void> {
  const task = { id: 'guarded', schedule: 'now', run: { function: 'days', input: 1 } };
  const runId = itemAt(await submitFile([task]), 0);
  // Each request, with the roles that may make it. Only an operator may create a schedule.
  const requests: [line: string, roles: string[], body?: object][] = [
    ['GET status', ['monitor', 'reader', 'operator']],
    ['GET schedules', ['reader', 'operator']],
    [`GET tasks/${runId}/logs`, ['reader', 'producer', 'operator']],
    ['POST tasks', ['producer', 'operator'], { version: 1, tasks: [task] }],
    ['POST tasks', ['operator'], { version: 1, tasks: [{ ...task, schedule: 'manual' }] }],
    ['POST tasks/guarded/resume', ['operator']],
    ['POST quotas/guarded', []],
  ];
  for (const role of ['monitor', 'reader', 'operator', 'producer', 'worker']) {
    const token = await createToken(role, role);
    for (const [line, roles, body] of requests)
      expect(`${line} as ${role}`, await statusOf(line, body, token), roles.includes(role) ? 200 : 403);
  }
  expect("a schedule after a producer's submission", (await scheduler.schedules.get('guarded'))?.id, 'guarded');
  // A token for the namespace `own` sees only that namespace's runs.
  const token = await createToken('tenant', 'operator', { namespace: 'own' });
  const tenant = remoteScheduler({ token });
  await tenant.start();
  const own = [...(await submitFile([task], '', token)), (await tenant.task('days').submit(1)).id].sort();
  await resultsOf(own.map((id) => tenant.run(id)));
  expect("a tenant's runs", idsOf(await collect(tenant.runs({}))), own);
  expect("a tenant's rows", (await api<TaskList>('GET tasks', undefined, token)).tasks.length, 2);
  expect("another namespace's result", await resultsOf([tenant.run(runId)]), ['TaskRejected']);
  for (const line of [`GET tasks/${runId}`, `POST tasks/${runId}/cancel`, 'GET tasks?namespace=other', 'GET /metrics'])
    expect(`${line} as a tenant`, await statusOf(line, undefined, token), 403);
  expect(
    'a bulk change as a tenant',
    await statusOf('POST bulk/cancel', { executionIds: [own[0], runId] }, token),
    403,
  );
  const brief = await createToken('brief', 'reader', { expires: new Date(Date.now() + 1_000) });
  expect('a token before its expiry', await statusOf('GET status', undefined, brief), 200);
  await control('revoke-token', { name: 'tenant' });
  await sleep(1_200);
  expect('an expired token', await statusOf('GET status', undefined, brief), 401);
  expect('a revoked token', await outcomeOf(tenant.task('days').submit(1)), 'TaskRejected');
  await tenant.close();
}

/** Submits a task file twice, and then retries, replaces, runs, pauses and backfills what it defines. */
export async function taskFiles(scheduler: Scheduler): Promise<void> {
  const { seen, started } = recordingTask(scheduler, 'filed');
  const define = (id: string, schedule: unknown, input = id) => ({ id, schedule, run: { function: 'filed', input } });
  const tasks = [define('soon', { delay: '1s' }), ...['a', 'b', 'c'].map((id) => define(id, LEAP_DAY))];
  const submittedMs = performance.now();
  const ids = await submitFile(tasks, '?namespace=file&submission=one');
  expect('a repeated file', await submitFile(tasks, '?namespace=file&submission=one'), ids);
  await started(1);
  expectMs('a delay in a file', itemAt(seen.startsMs, 0) - submittedMs, 1_000);
  await scheduler.run(itemAt(ids, 0)).result();
  await api(`POST tasks/${ids[0]}/retry?fresh=true`, { version: 1, tasks: [define('soon', 'now', 'corrected')] });
  await api('POST schedules/file:c/remove');
  await submitFile([define('c', 'now')], '?namespace=file');
  const backfill = `backfill?fromMs=${Date.UTC(2004, 1, 29)}&toMs=${Date.UTC(2008, 1, 29)}`;
  for (const route of ['a/run?submission=one', 'a/run?submission=one', 'a/pause', `b/${backfill}`])
    await api(`POST schedules/file:${route}`);
  // `a` ran manually once, `b` for two leap days, `c` as a one-off task, and `soon` before and after its correction.
  await expectSoon('the runs of a file', () => seen.inputs.map(String).sort(), [
    'a',
    'b',
    'b',
    'c',
    'corrected',
    'soon',
  ]);
  const pages = await pagesOf<{ next: string | null; schedules: { task: string; isPaused: boolean }[] }>(
    'GET schedules?namespace=file&limit=1',
    'after',
  );
  expect(
    'the schedules of a file',
    pages.flatMap(({ schedules }) => schedules.map(({ task, isPaused }) => [task, isPaused])),
    [
      ['file:a', true],
      ['file:b', false],
    ],
  );
  const shown = await api<{ upcomingMs: number[]; ticks: unknown[] }>('GET schedules/file:b?count=3');
  expect(
    'the next and last ticks',
    [shown.upcomingMs.map((ms) => new Date(ms).getUTCDate()), shown.ticks.length],
    [[29, 29, 29], 2],
  );
  for (const [route, status] of [
    ['schedules/file:c/remove', 404],
    [`tasks/${ids[0]}/cancel`, 409],
    ['tasks/file:none=1/cancel', 404],
  ] as const)
    expect(`the status of ${route}`, await statusOf(`POST ${route}`), status);
}
