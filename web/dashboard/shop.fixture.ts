import { setTimeout as sleep } from 'node:timers/promises';
import { randomStream } from '../../runtime/random.js';
import type { RunRecord } from '../../scheduler/model/index.js';
import { finishedRun } from '../../service/archive/runs.fixture.js';
import type { TaskFunction } from '../../service/executors/function/function-executor.js';
import type { QueueDepthResponse } from '../../service/http/dashboard/queue-depth.js';
import { DashboardNode } from './dashboard-node.fixture.js';

const HOUR_MS = 3_600_000;
const ONCE = { retry: { maxAttempts: 1 } };

const FUNCTIONS: Readonly<Record<string, TaskFunction>> = {
  async work(input, { log }) {
    log.info('processing', input);
    await sleep((input as { ms?: number } | null)?.ms ?? 40);
    return { ok: true };
  },
  async fail(input, { log }) {
    log.info('connecting');
    log.warn('no response after 250 ms, still waiting');
    await sleep(300);
    throw new Error((input as { error: string }).error);
  },
  transcode: (_input, { signal }) => sleep(600_000, null, { signal }),
};

const work = (ms: number): object => ({ run: { function: 'work', input: { ms } } });
const fail = (error: string, input = {}): object => ({ run: { function: 'fail', input: { ...input, error } } });

/** Each task's runs per hour at noon, its usual duration, its failures per thousand runs, and its error. */
const WORKLOAD = [
  ['send-email', 22, 240, 4, 'SMTP 451: temporary local problem'],
  ['resize-image', 12, 900, 0, ''],
  ['charge-card', 8, 650, 12, 'card_declined: insufficient funds'],
  ['sync-crm', 5, 1_400, 0, 'crm.example.org responded with 503 Service Unavailable'],
  ['render-invoice', 4, 1_100, 0, ''],
] as const;

/** The share of the noon load at this time of day. */
function loadAt(atMs: number): number {
  return 0.6 - 0.4 * Math.cos((atMs / (12 * HOUR_MS)) * Math.PI);
}

/** A week of queue depths. A node keeps its samples in memory, so they cannot be written in advance. */
export function queueDepth(): QueueDepthResponse {
  const random = randomStream('queue');
  const bucketMs = 3 * HOUR_MS;
  const newestMs = Date.now() - (Date.now() % bucketMs);
  const buckets = Array.from({ length: 57 }, (_, index) => {
    const atMs = newestMs - (56 - index) * bucketMs;
    const backlog = Math.max(0, 36 - 12 * Math.abs(index - 38));
    const due = Math.round(loadAt(atMs) * random.between(8, 16)) + backlog;
    return { atMs, waiting: due, due, running: Math.round(8 * loadAt(atMs)) };
  });
  return { current: { waiting: 3, due: 2, running: 1 }, sinceMs: 0, buckets };
}

/** Two weeks of runs. The CRM was down two days ago, and two tasks have become slower. */
function history(): readonly RunRecord[] {
  const random = randomStream('shop');
  const nowMs = Date.now();
  const runs: RunRecord[] = [];
  for (let hoursAgo = 14 * 24; hoursAgo > 0; hoursAgo--) {
    const atMs = nowMs - hoursAgo * HOUR_MS;
    const hour = new Date(atMs).getUTCHours();
    const load = loadAt(atMs);
    const slowdown = 1 + Math.max(0, 6 - hoursAgo / 24) / 2;
    for (const [task, perHour, usualMs, perThousand, error] of WORKLOAD) {
      const isDown = task === 'sync-crm' && hoursAgo > 50 && hoursAgo < 59;
      for (let left = Math.round((perHour * load * random.between(70, 130)) / 100); left > 0; left--) {
        const durationMs = Math.round(
          (usualMs * (task === 'render-invoice' ? slowdown : 1) * random.between(60, 150)) / 100,
        );
        const hasFailed = isDown || random.between(1, 1_000) <= perThousand;
        runs.push(
          finishedRun({
            task,
            durationMs,
            endedMs: atMs + random.between(0, HOUR_MS - 1),
            error: hasFailed ? error : '',
          }),
        );
      }
    }
    if (hour === 2)
      runs.push(
        finishedRun({
          task: 'nightly-report',
          cron: '0 3 * * *',
          endedMs: atMs,
          durationMs: Math.round(2_000 * slowdown),
        }),
      );
    const error = hoursAgo < 72 ? 'pg_dump: no space left on device' : '';
    if (hour === 1)
      runs.push(finishedRun({ task: 'backup-database', cron: '30 1 * * *', endedMs: atMs, durationMs: 2_500, error }));
  }
  return runs;
}

/** Starts a node with the invented history and current work of an online shop, for screenshots. */
export async function startShop(): Promise<DashboardNode> {
  const node = new DashboardNode();
  await node.archive(history());
  await node.start(FUNCTIONS);
  await node.startWorker((worker) => {
    worker.durable('refund', async (_input: unknown, run) => {
      const order = await run.step('load-order', () => sleep(300, { total: 129.5 }));
      await run.sleep('cool-off', { ms: 400 });
      await run.step('notify-support', () => sleep(200));
      return { order, review: await run.waitFor('review') };
    });
  });
  await node.api('quotas/acme?atOnce=10&open=5000&starts=600&perMs=60000', '');
  await node.submit(
    '7f3a',
    { id: 'nightly-report', schedule: { cron: '0 3 * * *', timeZone: 'Europe/Berlin' }, ...work(500) },
    { id: 'backup-database', schedule: { cron: '30 1 * * *' }, ...fail('pg_dump: no space left on device'), ...ONCE },
    { id: 'refresh-prices', schedule: { every: '15m' }, ...work(200) },
    { id: 'rebuild-index', schedule: 'manual', ...work(200) },
    { id: 'render-video', route: { labels: ['gpu'] }, ...work(100) },
    { id: 'send-reminder', schedule: { delay: '3h' }, ...work(100) },
    { id: 'refund', run: { function: 'refund', input: { order: 1042 } } },
    { id: 'transcode-audio', run: { function: 'transcode' } },
    {
      id: 'acme:export',
      ...work(100),
      rollout: { stable: 'v1', versions: [{ name: 'v2', ...work(60), weight: 100 }] },
    },
    {
      id: 'sync-crm',
      attributes: { customer: 'c17', region: 'eu' },
      limit: { key: 'crm.example.org', breaker: { failures: 3, pause: '10m' } },
      retry: { maxAttempts: 3, initial: '200ms' },
      ...fail('crm.example.org responded with 503 Service Unavailable', { customer: 'c17' }),
    },
    {
      id: 'fulfil-order',
      steps: [
        { id: 'reserve-stock', ...work(300), undo: work(100) },
        { id: 'check-fraud', ...work(500) },
        { id: 'charge-card', after: ['reserve-stock', 'check-fraud'], ...work(400), undo: work(100) },
        { id: 'print-labels', after: 'reserve-stock', forEach: ['Berlin', 'Wien', 'Graz'], ...work(200) },
        {
          id: 'book-courier',
          after: ['charge-card', 'print-labels'],
          ...fail('no courier serves postcode 8010'),
          ...ONCE,
        },
        { id: 'send-receipt', after: 'book-courier', ...work(100) },
      ],
    },
  );
  for (const name of ['nightly-report', 'backup-database', 'backup-database', 'refresh-prices']) {
    await node.api(`schedules/${name}/run`, '');
  }
  await sleep(3_000);
  return node;
}
