// Runs one measurement on a node of its own, and prints the figures as JSON. Arguments: MODE FOLDER TASKS.
import { readFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { doneKey } from '../../scheduler/store/index.js';
import { finishedRun } from '../../service/archive/runs.fixture.js';
import { requireArchive, type SearchQuery } from '../../service/client/node-archive.js';
import { countIn, countKeys, readCoordinator } from '../../service/client/node-queries.js';
import { SchedulerClient } from '../../service/client/scheduler-client.js';
import { singleNodeConfig } from '../../service/config/config.js';
import { startConfiguredNode } from '../../service/node/configured-node.js';

export type Mode = 'queries' | 'with-archive' | 'without-archive';
export type Figures = Readonly<Record<string, number>>;

const DAY_MS = 86_400_000;
const REPEATS = 5;
const IN_FLIGHT = 1_000;
const STORE_COUNT = 10_000;

const [, , mode, folder = '', tasks] = process.argv;
let aheadMs = 0;
const realNow = Date.now.bind(Date);
Date.now = () => realNow() + aheadMs;

const config = { ...singleNodeConfig(folder, 100), archive: { enabled: mode !== 'without-archive' } };
const functions = new Map([['noop', async (): Promise<null> => null]]);
const running = await startConfiguredNode(config, {
  log: () => undefined,
  halted: console.error,
  functions,
  isControlled: false,
});
const client = new SchedulerClient(running.node);
const archive = requireArchive(running.node);

function mainThreadUs(): number {
  return Number(readFileSync(`/proc/self/task/${process.pid}/schedstat`, 'utf8').split(' ')[0]) / 1000;
}

async function search(query: Partial<SearchQuery>, least = 1): Promise<void> {
  const reply = await client.ask({ type: 'list', limit: 100, ...query });
  const found = reply.ok && reply.result.type === 'listed' ? reply.result.done.length : -1;
  if (found < least) throw new Error(`${JSON.stringify(query)} found too little: ${JSON.stringify(reply)}`);
}

/** The slowest of several calls of each query, in milliseconds, and the memory afterwards. */
async function measureQueries(): Promise<Figures> {
  const toMs = Date.now();
  const week = { fromMs: toMs - 6 * DAY_MS, toMs };
  const page = { limit: 50, offset: 0 };
  const queries: Record<string, () => Promise<unknown>> = {
    'newest runs': () => search({}),
    'failed, last week': () => search({ state: 'FAILED', ...week }),
    'one task': () => search({ task: 'task-7' }),
    'one task, failed': () => search({ task: 'task-7', state: 'FAILED' }),
    'one namespace': () => search({ namespace: 'acme' }),
    'one key': () => search({ key: 'order-5000' }),
    'one attribute': () => search({ attributes: { customer: '17' } }),
    'a page five days back': () => search({ before: { atMs: toMs - 5 * DAY_MS, executionId: '' } }),
    'one run by id': () => client.ask({ type: 'show', executionId: 'task-7=7' }),
    'chart of a week': () => archive.series({ ...week, bucketMs: 3_600_000 }),
    'tasks of a week': () => archive.taskStats({ ...week, ...page, sort: 'slowdown' }),
    'error text, week, no match': () => search({ error: 'no such error', ...week }, 0),
    'partial name, day, no match': () => search({ name: 'no such name', fromMs: toMs - DAY_MS }, 0),
  };
  await search({});
  const figures: Record<string, number> = {};
  for (const [name, query] of Object.entries(queries)) {
    for (let repeat = 0; repeat < REPEATS; repeat++) {
      const startMs = performance.now();
      await query();
      figures[`${name} (ms)`] = Math.max(figures[`${name} (ms)`] ?? 0, performance.now() - startMs);
    }
  }
  const { rss, heapUsed } = process.memoryUsage();
  return { ...figures, 'resident memory (MB)': rss / 1e6, 'heap of the main thread (MB)': heapUsed / 1e6 };
}

async function finishedInStore(): Promise<number> {
  return countIn((await readCoordinator(running.node, [countKeys(doneKey(''))]))[0]) ?? NaN;
}

/** Runs tasks, and returns the main thread's CPU time per task. */
async function runTasks(first: number, count: number): Promise<number> {
  const { task } = finishedRun({ task: 'noop', endedMs: 0 });
  const startUs = mainThreadUs();
  for (let at = first; at < first + count; at += IN_FLIGHT) {
    const ids = Array.from({ length: IN_FLIGHT }, (_, offset) => (at + offset).toString(36).padStart(18, '0'));
    await Promise.all(
      ids.map((submissionId) => client.ask({ type: 'submit', submissionId, task, keepsSchedule: true })),
    );
  }
  while ((await finishedInStore()) < first + count) await wait(20);
  await archive.search({ limit: 1 });
  return (mainThreadUs() - startUs) / count;
}

async function measureLoad(count: number): Promise<Figures> {
  await archive.series({ fromMs: 0, toMs: 1, bucketMs: DAY_MS }).catch(() => undefined);
  await runTasks(0, STORE_COUNT);
  const runUs = await runTasks(STORE_COUNT, count);
  // Retention keeps every run for a minute.
  aheadMs += 120_000;
  const startUs = mainThreadUs();
  const planner = running.node.connect(() => undefined);
  for (let polls = 0; polls < 600 && !((await finishedInStore()) <= 1.3 * STORE_COUNT); polls++) {
    planner.ask('planner', { type: 'prune-now' });
    await wait(100);
  }
  // The pass continues after the count has dropped.
  while (running.node.stateOf('retention', ({ rounds }: { rounds: Map<string, unknown> }) => rounds.size) !== 0)
    await wait(20);
  return { runUs, removeUs: (mainThreadUs() - startUs) / (STORE_COUNT + count - (await finishedInStore())) };
}

try {
  process.stdout.write(JSON.stringify(await (mode === 'queries' ? measureQueries() : measureLoad(Number(tasks)))));
} finally {
  client.close();
  await running.stop();
}
