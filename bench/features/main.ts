import { setTimeout as sleep } from 'node:timers/promises';
import { Scheduler } from '../../tasks/index.js';
import { freePort } from '../../test-support/free-port.js';
import { flag, parseFlags } from '../flags.js';
import { median } from '../medians.js';
import { printRows } from '../tables.js';
import { inTemporaryFolder } from '../temporary-folder.js';
import { childrenCpuMs, usedCpuMs } from '../usage.js';
import { Clients } from './clients.js';
import { INTERFACES, type Feature, type Interface } from './feature.js';
import { MANAGING } from './managing.js';
import { RUNNING } from './running.js';

const GROWTH_MAX = 15;
const HELP = `Prints the CPU time of the scheduler's features through each interface, at a usual size and at ten times that.
The time includes the client. Fails if a feature grows more than ${GROWTH_MAX} times. Needs Linux.`;

const FEATURES: Readonly<Record<string, Feature>> = { ...RUNNING, ...MANAGING };
const HOUR_MS = 3_600_000;
const QUIET_WINDOW_MS = 1000;
const QUIET_CPU_MS = 20;
const QUIET_WINDOWS_MAX = 30;

const flags = parseFlags(
  HELP,
  {
    interfaces: flag.someOf('the interfaces', INTERFACES),
    rounds: flag.number('alternating rounds; each figure is their median', 3, 1, 99),
    scale: flag.number('multiplies the usual sizes', 1, 1, 100),
  },
  Object.keys(FEATURES),
);

/** Waits for background work, such as the archive's, to end. Returns the CPU time before the first quiet window. */
async function cpuMsWhenQuiet(): Promise<number> {
  for (let windows = 0; windows < QUIET_WINDOWS_MAX; windows++) {
    const cpuMs = totalCpuMs();
    await sleep(QUIET_WINDOW_MS);
    if (totalCpuMs() - cpuMs < QUIET_CPU_MS) return cpuMs;
  }
  throw new Error('the scheduler does not become idle');
}

function totalCpuMs(): number {
  return usedCpuMs() + childrenCpuMs();
}

/** Returns the CPU time of one use, on a new scheduler. */
function measure(name: string, via: Interface, count: number): Promise<number> {
  return inTemporaryFolder(async (folder) => {
    const listen = `127.0.0.1:${await freePort()}`;
    await using scheduler = new Scheduler({ folder, http: { listen, changes: true }, log: () => undefined });
    const clients = new Clients(folder, listen);
    const uses = await FEATURES[name]!.prepare(scheduler, count, clients);
    // Statistics need the archive. Otherwise its thread would start during the measurement.
    await clients.request(`history/tasks?fromMs=${Date.now() - HOUR_MS}`);
    await cpuMsWhenQuiet();
    const beforeMs = totalCpuMs();
    const handled = await uses[via]!();
    const cpuMs = (await cpuMsWhenQuiet()) - beforeMs;
    if (handled !== count) throw new Error(`${name} by ${via} handled ${handled} of ${count} items`);
    return cpuMs;
  });
}

const rows = [];
for (const name of flags.sections) {
  const { size, interfaces } = FEATURES[name]!;
  const count = size * flags.scale;
  for (const via of interfaces.filter((one) => flags.interfaces.includes(one))) {
    console.error(`measuring: ${name} by ${via}`);
    // Without a warm-up, compilation would inflate the usual size and hide the growth.
    await measure(name, via, count);
    const usual: number[] = [];
    const large: number[] = [];
    for (let round = 0; round < flags.rounds; round++) {
      usual.push(await measure(name, via, count));
      large.push(await measure(name, via, 10 * count));
    }
    rows.push({ name, via, count, usualMs: median(usual)!, largeMs: median(large)! });
  }
}
printRows(rows, {
  feature: ({ name }) => name,
  interface: ({ via }) => via,
  items: ({ count }) => String(count),
  'CPU ms': ({ usualMs }) => usualMs.toFixed(0),
  'ten times as many': ({ largeMs }) => largeMs.toFixed(0),
  growth: ({ usualMs, largeMs }) => (largeMs / usualMs).toFixed(1),
});
process.exit(rows.some(({ usualMs, largeMs }) => largeMs > GROWTH_MAX * usualMs) ? 1 : 0);
