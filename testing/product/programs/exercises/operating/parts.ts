import type { Run, Scheduler, SchedulerSettings } from '../../../../../service/tasks/index.js';
import { collect } from '../../host/probes.js';
import { OwnScheduler } from '../interruptions.js';

export const FAR_AHEAD = { delayMs: 3_600_000 };
export const QUICK_RETRY = { maxAttempts: 9, initialMs: 50, multiplier: 1, jitterPercent: 0 };

/** Runs the parts of an exercise concurrently, on a scheduler that has slots for all of them. */
export async function sideBySide(
  parts: readonly ((scheduler: Scheduler) => Promise<unknown>)[],
  settings: Partial<SchedulerSettings> = {},
): Promise<void> {
  const own = await new OwnScheduler(() => undefined, settings).start();
  await Promise.all(parts.map((part) => part(own.scheduler)));
  await own.close();
}

export async function resultOf<Result>(submission: Promise<Run<Result>>): Promise<Result> {
  return (await submission).result();
}

export function idsOf(runs: readonly Run<unknown>[]): string[] {
  return runs.map(({ id }) => id).sort();
}

export async function linesOf(run: Run<unknown>): Promise<string[]> {
  return (await collect(run.logs())).map(({ text }) => text);
}
