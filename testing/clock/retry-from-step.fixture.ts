import { expect } from 'vitest';
import { PermanentFailure, type DurableContext, type Run, type StepContext } from '../../tasks/index.js';
import { startedScheduler } from './test-scheduler.fixture.js';
import type { TestScheduler } from './test-scheduler.js';

export const FROM_STEP = { fromFailedStep: true };

interface RetrySetup {
  readonly scheduler: TestScheduler;
  readonly calls: string[];
  /** The names whose calls fail. */
  readonly down: Set<string>;
  readonly call: (name: string, context: StepContext) => string;
  readonly step: (run: DurableContext, name: string) => Promise<string>;
  readonly undoable: (run: DurableContext, name: string) => Promise<string>;
  readonly retry: <Result>(run: Run<Result>, ...stillDown: string[]) => Promise<Run<Result>>;
}

/** A scheduler whose fake service logs each call. The number after a name tells its idempotency keys apart. */
export async function open(options = {}): Promise<RetrySetup> {
  const { scheduler } = await startedScheduler(options);
  const [calls, down, keys] = [[] as string[], new Set<string>(), new Map<string, string[]>()];
  const call = (name: string, { idempotencyKey }: StepContext): string => {
    keys.set(name, [...new Set([...(keys.get(name) ?? []), idempotencyKey])]);
    calls.push(`${name} ${keys.get(name)!.indexOf(idempotencyKey) + 1}`);
    if (down.has(name)) throw new PermanentFailure(`${name} is down`);
    return calls.at(-1)!;
  };
  const step = (run: DurableContext, name: string) => run.step(name, (context) => call(name, context));
  const undoable = (run: DurableContext, name: string) =>
    run.step(name, (context) => call(name, context), { undo: (_result, context) => call(`undo ${name}`, context) });
  /** Waits for the run to fail, and retries it while only `stillDown` fails. */
  const retry = async <Result>(run: Run<Result>, ...stillDown: string[]): Promise<Run<Result>> => {
    await expect(run.result()).rejects.toMatchObject({ state: 'FAILED' });
    calls.length = 0;
    down.clear();
    for (const name of stillDown) down.add(name);
    return run.retry(FROM_STEP);
  };
  return { scheduler, calls, down, call, step, undoable, retry };
}
