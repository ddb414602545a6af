import { Scheduler } from '../../tasks/index.js';
import { flag, parseFlags } from '../flags.js';
import { inTemporaryFolder } from '../temporary-folder.js';
import { measureSleep, measureSteps } from './measure.js';

const flags = parseFlags('Measures how durable functions scale, on one embedded node with 100 slots.', {
  sleeping: flag.number('sleeping runs whose memory and slots are measured; 0 skips that', 100_000, 0, 1_000_000),
  steps: flag.numbers(
    'lengths of the runs whose CPU time per step is compared; 0 skips that',
    [100, 10_000],
    0,
    40_000,
  ),
  rounds: flag.number('rounds of that comparison; it prints medians', 3, 1, 99),
});

function onFreshNode<Figures>(measure: (scheduler: Scheduler) => Promise<Figures>): Promise<Figures> {
  return inTemporaryFolder(async (folder) => {
    const scheduler = new Scheduler({ folder, slots: 100 });
    await scheduler.start();
    return measure(scheduler).finally(() => scheduler.close());
  });
}

const { sleeping, rounds } = flags;
const lengths = flags.steps.filter((steps) => steps > 0);
if (sleeping > 0) {
  if (globalThis.gc === undefined) throw new Error('measuring memory needs node --expose-gc');
  const { heapBytesPerRun, residentBytesPerRun, usedSlots } = await onFreshNode((one) => measureSleep(one, sleeping));
  const memory = `${heapBytesPerRun.toFixed(0)} bytes of heap each (${residentBytesPerRun.toFixed(0)} resident)`;
  console.log(`${sleeping} sleeping runs: ${usedSlots} slots, ${memory}`);
}
if (lengths.length > 0) {
  const all = await onFreshNode((scheduler) => measureSteps(scheduler, lengths, rounds));
  for (const [index, cpuUs] of all.entries())
    console.log(
      `runs of ${lengths[index]} steps: ${cpuUs.toFixed(1)} CPU µs per step, ${(cpuUs / all[0]!).toFixed(2)} ×`,
    );
}
