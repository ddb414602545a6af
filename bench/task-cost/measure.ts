// Measures one load, in a process of its own. Arguments: NODES LOAD TASKS.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { Scheduler, type SchedulerSettings, type Task } from '../../tasks/index.js';
import { usedCpuMs, writesSoFar } from '../usage.js';
import { concurrently, SETTLE_MS } from './callers.js';
import { startCounting, type Totals } from './counters.js';
import { writeCluster } from '../peers/servers.js';

const SLOTS = 100;
const IN_FLIGHT = 200;
const PER_CALL = 1_000;

const [, , nodes, load = '', tasks] = process.argv;

const LOADS: Readonly<Record<string, (task: Task<number, unknown>, count: number) => Promise<void>>> = {
  lone: (task, count) => concurrently(1, count, async (number) => (await task.submit(number)).result()),
  single: (task, count) => concurrently(IN_FLIGHT, count, (number) => task.submit(number)),
  results: (task, count) => concurrently(IN_FLIGHT, count, async (number) => (await task.submit(number)).result()),
  bulk: (task, count) =>
    concurrently(1, Math.ceil(count / PER_CALL), (call) =>
      task.submitMany(Array.from({ length: Math.min(PER_CALL, count - call * PER_CALL) }, (_, number) => number)),
    ),
};

async function settingsOf(folder: string, count: number): Promise<readonly SchedulerSettings[]> {
  if (count === 1) return [{ folder, slots: SLOTS }];
  const configs = await writeCluster({ folder }, count);
  return configs.map((config) => ({ config, slots: Math.ceil(SLOTS / count) }));
}

const usage = (): Totals => ({ 'CPU µs': 1000 * usedCpuMs(), bytes: writesSoFar('wchar') });
const folder = mkdtempSync(join(tmpdir(), 'orrery-task-cost-'));
const schedulers = (await settingsOf(folder, Number(nodes))).map((settings) => new Scheduler(settings));
let started = 0;
const [task] = schedulers.map((scheduler) => scheduler.handle('noop', (_number: number) => void started++));

/** Runs `count` tasks, and returns how much each of the totals grew per task. */
async function perTask(count: number, totals: () => Totals): Promise<Totals> {
  const before = { ...totals() };
  started = 0;
  await LOADS[load]!(task!, count);
  while (started < count) await wait(5);
  return Object.fromEntries(Object.entries(totals()).map(([name, total]) => [name, (total - before[name]!) / count]));
}

try {
  await Promise.all(schedulers.map((scheduler) => scheduler.start()));
  await (await task!.submit(0)).result();
  await wait(SETTLE_MS);
  const count = Number(tasks);
  await perTask(count / 2, usage);
  const used = await perTask(count, usage);
  const counters = startCounting();
  process.stdout.write(JSON.stringify({ ...used, ...(await perTask(count / 4, () => counters)) }));
} finally {
  await Promise.all(schedulers.map((scheduler) => scheduler.close()));
  rmSync(folder, { recursive: true });
}
