// Options and helpers that several of these exercises share.
import type { Run } from '../../../../../tasks/index.js';
import { collect } from '../../host/probes.js';

export const FAR_AHEAD = { delayMs: 3_600_000 };
export const QUICK_RETRY = { maxAttempts: 9, initialMs: 50, multiplier: 1, jitterPercent: 0 };

export async function resultOf<Result>(submission: Promise<Run<Result>>): Promise<Result> {
  return (await submission).result();
}

/** How far the running total of the steps gets from zero. Steps of +3 and -1 measure the fairness of a 1:3 share. */
export function largestLead(steps: readonly number[]): number {
  let total = 0;
  let largest = 0;
  for (const step of steps) {
    total += step;
    largest = Math.max(largest, Math.abs(total));
  }
  return largest;
}

/** The ids, sorted. */
export function idsOf(runs: readonly Run<unknown>[]): string[] {
  return runs.map(({ id }) => id).sort();
}

export async function linesOf(run: Run<unknown>): Promise<string[]> {
  return (await collect(run.logs())).map(({ text }) => text);
}
