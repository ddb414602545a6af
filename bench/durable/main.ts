import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Scheduler } from '../../tasks/index.js';
import { parseFlags, wholeNumbers } from '../flags.js';
import { measureSleep, measureSteps } from './measure.js';

const HELP = `Measures how durable functions scale, on one embedded node with 100 slots.

  --sleeping N     sleeping runs whose memory and slots are measured; 0 skips that (100000)
  --steps N,N,...  lengths of the runs whose CPU time per step is compared; 0 skips that (100,10000)
  --rounds N       rounds of that comparison; it prints medians (3)`;

const { values } = parseFlags({
  options: {
    sleeping: { type: 'string', default: '100000' },
    steps: { type: 'string', default: '100,10000' },
    rounds: { type: 'string', default: '3' },
    help: { type: 'boolean', short: 'h', default: false },
  },
});

async function onFreshNode<Figures>(measure: (scheduler: Scheduler) => Promise<Figures>): Promise<Figures> {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-durable-'));
  const scheduler = new Scheduler({ folder, slots: 100 });
  try {
    await scheduler.start();
    return await measure(scheduler);
  } finally {
    await scheduler.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

async function main(): Promise<void> {
  const [sleeping = 0] = wholeNumbers('sleeping', values.sleeping, 0, 1_000_000);
  const lengths = wholeNumbers('steps', values.steps, 0, 40_000).filter((steps) => steps > 0);
  const [rounds = 0] = wholeNumbers('rounds', values.rounds, 1, 99);
  if (sleeping > 0) {
    if (globalThis.gc === undefined) throw new Error('measuring memory needs node --expose-gc');
    const { heapBytesPerRun, residentBytesPerRun, usedSlots } = await onFreshNode((one) => measureSleep(one, sleeping));
    const memory = `${heapBytesPerRun.toFixed(0)} bytes of heap each (${residentBytesPerRun.toFixed(0)} resident)`;
    console.log(`${sleeping} sleeping runs: ${usedSlots} slots, ${memory}`);
  }
  if (lengths.length === 0) return;
  const all = await onFreshNode((scheduler) => measureSteps(scheduler, lengths, rounds));
  for (const [index, cpuUs] of all.entries())
    console.log(
      `runs of ${lengths[index]} steps: ${cpuUs.toFixed(1)} CPU µs per step, ${(cpuUs / all[0]!).toFixed(2)} ×`,
    );
}

if (values.help) console.log(HELP);
else await main();
