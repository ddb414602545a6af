import type { Run } from '../../../../../tasks/index.js';
import { collect } from '../../host/probes.js';

export const FAR_AHEAD = { delayMs: 3_600_000 };
export const QUICK_RETRY = { maxAttempts: 9, initialMs: 50, multiplier: 1, jitterPercent: 0 };

export async function resultOf<Result>(submission: Promise<Run<Result>>): Promise<Result> {
  return (await submission).result();
}

export function idsOf(runs: readonly Run<unknown>[]): string[] {
  return runs.map(({ id }) => id).sort();
}

export async function linesOf(run: Run<unknown>): Promise<string[]> {
  return (await collect(run.logs())).map(({ text }) => text);
}
