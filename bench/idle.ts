import { setTimeout as wait } from 'node:timers/promises';
import { Scheduler } from '../tasks/index.js';
import { formatNumber } from '../terminal/output.js';
import { parseFlags } from './flags.js';
import { printTable } from './tables.js';
import { inTemporaryFolder } from './temporary-folder.js';
import { usedCpuMs, writesSoFar } from './usage.js';

/** Long enough for the node's start-up work and its first cleanup pass. */
const SETTLE_MS = 75_000;
const MEASURE_MS = 60_000;

const usage = (): readonly number[] => [usedCpuMs(), writesSoFar('syscw'), writesSoFar('wchar')];

parseFlags('Measures what an idle embedded scheduler costs per minute. It has one daily schedule. Needs Linux.', {});
await inTemporaryFolder(async (folder) => {
  const scheduler = new Scheduler({ folder });
  try {
    const report = scheduler.handle('report', () => null);
    await scheduler.start();
    await report.schedule('daily', { cron: `0 ${(new Date().getUTCHours() + 12) % 24} * * *`, timeZone: 'UTC' }, null);
    await wait(SETTLE_MS);
    const before = usage();
    await wait(MEASURE_MS);
    const used = usage().map((value, n) => formatNumber(value - before[n]!));
    printTable(['CPU MS', 'WRITE CALLS', 'BYTES WRITTEN'], [used]);
  } finally {
    await scheduler.close();
  }
});
