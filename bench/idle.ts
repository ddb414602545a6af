import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import type * as Library from '../tasks/index.js';
import { processOutput, renderTable } from '../terminal/output.js';
import { parseFlags } from './flags.js';

const HELP = `Measures what an idle embedded scheduler costs per minute. It has one daily schedule. Needs Linux.

  --against FILE  also measure another build, at the same time; FILE is the module that it exports as orrery/tasks`;

/** Long enough for the node's start-up work and its first cleanup pass. */
const SETTLE_MS = 75_000;
const MEASURE_MS = 60_000;

const { values } = parseFlags({
  options: {
    against: { type: 'string', multiple: true, default: [] },
    measure: { type: 'string' },
    help: { type: 'boolean', short: 'h', default: false },
  },
});

/** Returns the CPU time in milliseconds, the write calls and the bytes written of this process so far. */
function usage(): readonly number[] {
  const io = readFileSync('/proc/self/io', 'utf8');
  const field = (name: string): number => Number(new RegExp(`^${name}: (\\d+)`, 'm').exec(io)?.[1]);
  const { user, system } = process.cpuUsage();
  return [(user + system) / 1000, field('syscw'), field('wchar')];
}

async function measure(module: string): Promise<readonly number[]> {
  const { Scheduler } = (await import(pathToFileURL(module).href)) as typeof Library;
  const folder = mkdtempSync(join(tmpdir(), 'orrery-idle-'));
  const scheduler = new Scheduler({ folder });
  try {
    const report = scheduler.handle('report', () => null);
    await scheduler.start();
    await report.schedule('daily', { cron: `0 ${(new Date().getUTCHours() + 12) % 24} * * *`, timeZone: 'UTC' }, null);
    await wait(SETTLE_MS);
    const before = usage();
    await wait(MEASURE_MS);
    return usage().map((value, n) => Math.round(value - before[n]!));
  } finally {
    await scheduler.close();
    rmSync(folder, { recursive: true });
  }
}

async function measureInChild(name: string, module: string): Promise<string[]> {
  const { stdout } = await promisify(execFile)(process.execPath, [fileURLToPath(import.meta.url), '--measure', module]);
  return [name, ...(JSON.parse(stdout) as number[]).map((value) => value.toLocaleString('en-GB'))];
}

if (values.help) console.log(HELP);
else if (values.measure !== undefined) console.log(JSON.stringify(await measure(values.measure)));
else {
  const own = measureInChild('this build', fileURLToPath(new URL('../tasks/index.js', import.meta.url)));
  const rows = await Promise.all([own, ...values.against.map((module) => measureInChild(module, module))]);
  const output = processOutput();
  output.print(renderTable(output, ['BUILD', 'CPU MS', 'WRITE CALLS', 'BYTES WRITTEN'], rows, [1, 2, 3]));
}
