import type { DurableContext } from '../../tasks/replay/context.js';
import type { DefineDurable, DurableTest, Effect } from './options.js';
import { DurableTestFailed } from './report.js';
import { runTrial, type Trial, type TrialPlan } from './trial.js';

export type Body<Result = unknown> = (run: DurableContext, effect: Effect) => Promise<Result>;

/** Defines the durable function `main`, which ignores its input. */
export function defining<Result>(body: Body<Result>): DefineDurable<unknown, Result> {
  return (scheduler, effect) => scheduler.durable('main', (_input: unknown, run) => body(run, effect)) as never;
}

export function trialOf<Result>(
  body: Body<Result>,
  options: DurableTest<unknown, Result> & TrialPlan<unknown> = {},
): Promise<Trial<Result>> {
  return runTrial(defining(body), options, options);
}

/** Waits on the virtual clock. With a signal, it rejects when the signal is aborted. */
export function delay(ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    setTimeout(resolve, ms);
    signal?.addEventListener('abort', () => reject(signal.reason as Error));
  });
}

export function fail(message: string, fields: object = {}): never {
  throw Object.assign(new Error(message), fields);
}

export const ONCE = { retry: { maxAttempts: 1 } };
export const DAY_MS = 86_400_000;

/** The error of a tool that is expected to find a bug. */
export async function failureOf(tool: Promise<unknown>): Promise<DurableTestFailed> {
  const error = await tool.then(
    () => new Error('the tool found no bug'),
    (thrown: unknown) => thrown,
  );
  if (error instanceof DurableTestFailed) return error;
  throw error;
}
