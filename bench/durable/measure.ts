import { setTimeout as wait } from 'node:timers/promises';
import type { Scheduler } from '../../service/tasks/index.js';
import { median } from '../medians.js';

const SUBMISSIONS_PER_CALL = 1_000;
const RUNS_IN_FLIGHT = 5;
const ROUNDS = 3;
const TIMEOUT_MS = 120_000;

export interface SleepFigures {
  readonly heapBytesPerRun: number;
  readonly residentBytesPerRun: number;
  readonly usedSlots: number;
}

/** Puts `count` runs to sleep after one step each, and measures what they hold. Needs `--expose-gc` to be exact. */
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

export interface StepFigures {
  readonly steps: number;
  readonly stepCpuUs: number;
  /** The CPU time from a signal to the end of the run, which includes one replay of all its steps. */
  readonly resumeCpuMs: number;
}

/** Measures runs of each length in turn, with the same number of steps in total. Returns the medians. */
export async function measureSteps(scheduler: Scheduler, lengths: readonly number[]): Promise<StepFigures[]> {
  const task = scheduler.durable('counter', async ({ steps, waits }: { steps: number; waits: boolean }, run) => {
    for (let index = 0; index < steps; index++) await run.step('count', () => index);
    if (waits) await run.waitFor('end');
  });
  const stepsPerLane = Math.max(...lengths);
  const measure = async (steps: number): Promise<StepFigures> => {
    const runs = Math.ceil(stepsPerLane / steps);
    const lane = async (): Promise<void> => {
      for (let n = 0; n < runs; n++) await (await task.submit({ steps, waits: false })).result();
    };
    const allUs = await cpuUs(() => Promise.all(Array.from({ length: RUNS_IN_FLIGHT }, lane)));
    const waiting = await task.submit({ steps, waits: true });
    await until(async () => (await waiting.heldBack()) !== undefined);
    const resumeUs = await cpuUs(() => waiting.signal('end').then(() => waiting.result()));
    return { steps, stepCpuUs: allUs / (RUNS_IN_FLIGHT * runs * steps), resumeCpuMs: resumeUs / 1000 };
  };
  const rounds: StepFigures[] = [];
  for (let round = 0; round < ROUNDS; round++) for (const steps of lengths) rounds.push(await measure(steps));
  return lengths.map((steps) => {
    const medianOf = (figure: keyof StepFigures): number =>
      median(rounds.filter((round) => round.steps === steps).map((round) => round[figure]))!;
    return { steps, stepCpuUs: medianOf('stepCpuUs'), resumeCpuMs: medianOf('resumeCpuMs') };
  });
}

async function cpuUs(work: () => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await work();
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

/** Waits for the last runs to be suspended and for a snapshot in progress, and then collects the garbage. */
async function memory(): Promise<NodeJS.MemoryUsage> {
  for (let round = 0; round < 3; round++) {
    await wait(globalThis.gc === undefined ? 0 : 1_000);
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
