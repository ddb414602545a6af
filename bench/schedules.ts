import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as wait } from 'node:timers/promises';
import { readJournal } from '../runtime/node/index.js';
import { Scheduler } from '../tasks/index.js';
import { submitAll } from '../tasks/submit-all.js';
import { flag, parseFlags } from './flags.js';
import { printRows } from './tables.js';
import { inTemporaryFolder } from './temporary-folder.js';

const flags = parseFlags('Measures one node with many schedules that are all due in the same second.', {
  schedules: flag.numbers('numbers of schedules', [10_000, 100_000], 1, 1_000_000),
  json: flag.on('print one JSON document'),
});

/**
 * The benchmark's time limits grow with the number of schedules. It allows `REGISTER_MS` per schedule for registration.
 * All schedules then become due together. It then waits up to `RUN_AT_MOST_MS` per schedule for the tasks to run.
 */
const REGISTER_MS = 0.6;
const RUN_AT_MOST_MS = 4;
const LEAST_MS = 10_000;

interface Figures {
  readonly schedules: number;
  readonly registeredMs: number;
  readonly ran: number;
  readonly ranTwice: number;
  /**
   * All schedules become due at the same moment. `firstMs` is the delay until the first task ran, and `lastMs` is the
   * delay until the last task ran.
   */
  readonly firstMs: number;
  readonly lastMs: number;
  readonly loopDelayMs: readonly [number, number];
  /** The number of leader changes and lost worker leases. */
  readonly losses: number;
  readonly memoryBytes: number;
}

async function measure(folder: string, schedules: number): Promise<Figures> {
  const scheduler = new Scheduler({ folder });
  const runs = new Uint8Array(schedules);
  const delay = monitorEventLoopDelay({ resolution: 5 });
  let [ran, firstMs, lastMs] = [0, NaN, NaN];
  const remind = scheduler.handle('remind', (user: number) => {
    lastMs = Date.now() - dueMs;
    if (ran === 0) firstMs = lastMs;
    if (runs[user]!++ === 0) ran++;
  });
  await scheduler.start();
  const sinceMs = Date.now();
  const dueMs = 1_000 * Math.ceil((sinceMs + LEAST_MS + REGISTER_MS * schedules) / 1_000);
  const due = new Date(dueMs);
  const cron = `${due.getUTCSeconds()} ${due.getUTCMinutes()} * * * *`;
  await submitAll(runs.keys(), (user) => remind.schedule(`user-${user}`, { cron }, user));
  const registeredMs = Date.now() - sinceMs;
  console.error(`${schedules} schedules are registered, and due in ${Math.round((dueMs - Date.now()) / 1_000)} s`);
  delay.enable();
  while (ran < schedules && Date.now() < dueMs + LEAST_MS + RUN_AT_MOST_MS * schedules) await wait(100);
  const loopDelayMs = [delay.percentile(99.9) / 1e6, delay.max / 1e6] as const;
  const memoryBytes = process.memoryUsage.rss();
  await scheduler.close();
  const ranTwice = runs.filter((count) => count > 1).length;
  return {
    schedules,
    registeredMs,
    ran,
    ranTwice,
    firstMs,
    lastMs,
    loopDelayMs,
    losses: lossesIn(folder),
    memoryBytes,
  };
}

function lossesIn(folder: string): number {
  const observations = readJournal(folder).records.map(({ observation }) => observation);
  const retaken = ['raft-became-leader', 'planner-active', 'dispatcher-active'].flatMap((role) =>
    observations.filter(({ type }) => type === role).slice(1),
  );
  return retaken.length + observations.filter(({ type, stage }) => type === 'worker-lease' && stage === 'lost').length;
}

function print(all: readonly Figures[]): void {
  const seconds = (ms: number): string => (ms / 1_000).toFixed(1);
  printRows(all, {
    schedules: ({ schedules }) => schedules.toLocaleString('en'),
    'registered s': ({ registeredMs }) => seconds(registeredMs),
    ran: ({ ran }) => ran.toLocaleString('en'),
    twice: ({ ranTwice }) => String(ranTwice),
    'first / last s': ({ firstMs, lastMs }) => `${seconds(firstMs)} / ${seconds(lastMs)}`,
    'loop delay ms': ({ loopDelayMs }) => loopDelayMs.map((ms) => ms.toFixed(0)).join(' / '),
    losses: ({ losses }) => String(losses),
    MB: ({ memoryBytes }) => (memoryBytes / 1e6).toFixed(0),
  });
}

const all: Figures[] = [];
for (const schedules of flags.schedules) all.push(await inTemporaryFolder((folder) => measure(folder, schedules)));
if (flags.json) console.log(JSON.stringify(all, null, 2));
else print(all);
