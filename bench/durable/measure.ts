import { setTimeout as wait } from 'node:timers/promises';
import type { Scheduler } from '../../tasks/index.js';
import { median } from '../medians.js';
import { usedCpuMs } from '../usage.js';

const SUBMISSIONS_PER_CALL = 1_000;
const RUNS_IN_FLIGHT = 5;
const WARM_UP_RUNS = 30;
const TIMEOUT_MS = 120_000;

export interface SleepFigures {
  readonly heapBytesPerRun: number;
  readonly residentBytesPerRun: number;
  readonly usedSlots: number;
}

/** Puts `count` runs to sleep after one step each, and measures what they hold. Needs `--expose-gc`. */
export async function measureSleep(scheduler: Scheduler, count: number): Promise<SleepFigures> {
  const task = scheduler.durable('sleeper', async (order: number, run) => {
    await run.step('charge', () => order);
    await run.sleep('cool-off', { ms: 86_400_000 });
  });
  const putToSleep = async (runs: number): Promise<void> => {
    for (let left = runs; left > 0; left -= SUBMISSIONS_PER_CALL) {
      const submitted = await task.submitMany(Array(Math.min(left, SUBMISSIONS_PER_CALL)).keys());
      await until(async () => (await submitted.at(-1)!.heldBack())?.includes('cool-off') === true);
    }
  };
  // The first runs load and compile code, which is not the memory of a run.
  await putToSleep(Math.ceil(count / 100));
  const before = await memory();
  await putToSleep(count);
  const after = await memory();
  let usedSlots = 0;
  for await (const _run of scheduler.runs({ state: 'RUNNING' })) usedSlots++;
  return {
    heapBytesPerRun: (after.heapUsed + after.external - before.heapUsed - before.external) / count,
    residentBytesPerRun: (after.rss - before.rss) / count,
    usedSlots,
  };
}

/** The median CPU time of a step, in µs, in runs of each length. The lengths take turns, with equally many steps. */
export async function measureSteps(
  scheduler: Scheduler,
  lengths: readonly number[],
  rounds: number,
): Promise<number[]> {
  const task = scheduler.durable('counter', async (steps: number, run) => {
    for (let index = 0; index < steps; index++) await run.step('count', () => index);
  });
  const stepCpuUs = async (steps: number, runsPerLane: number): Promise<number> => {
    const lane = async (): Promise<void> => {
      for (let n = 0; n < runsPerLane; n++) await (await task.submit(steps)).result();
    };
    const beforeMs = usedCpuMs();
    await Promise.all(Array.from({ length: RUNS_IN_FLIGHT }, lane));
    return (1000 * (usedCpuMs() - beforeMs)) / (RUNS_IN_FLIGHT * runsPerLane * steps);
  };
  await stepCpuUs(100, WARM_UP_RUNS);
  const all = lengths.map((): number[] => []);
  for (let round = 0; round < rounds; round++) {
    for (const [index, steps] of lengths.entries())
      all[index]!.push(await stepCpuUs(steps, Math.ceil(Math.max(...lengths) / steps)));
  }
  return all.map((figures) => median(figures)!);
}

/** Waits for the last runs to be suspended and for a snapshot in progress, and then collects the garbage. */
async function memory(): Promise<NodeJS.MemoryUsage> {
  for (let round = 0; round < 3; round++) {
    await wait(1_000);
    globalThis.gc?.();
  }
  return process.memoryUsage();
}

async function until(isTrue: () => Promise<boolean>): Promise<void> {
  const untilMs = performance.now() + TIMEOUT_MS;
  while (!(await isTrue())) {
    if (performance.now() > untilMs) throw new Error(`a run was not suspended within ${TIMEOUT_MS} ms`);
    await wait(50);
  }
}
