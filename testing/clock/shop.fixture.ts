import type { Run } from '../../tasks/index.js';
import { delay } from '../durable/trial.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';
import type { TestSchedulerSettings } from './settings.js';
import type { TestScheduler } from './test-scheduler.js';

interface Shop {
  readonly scheduler: TestScheduler;
  readonly ledger: string[];
  /** Returns a step that adds `name` to the ledger after `ms`, once for each idempotency key. */
  readonly act: (name: string, ms?: number) => (...given: unknown[]) => Promise<void>;
  /** Waits for the run and for any stray work, and returns the run's state followed by the ledger. */
  readonly endOf: (run: Run<unknown>) => Promise<string>;
}

export async function startedShop(settings?: TestSchedulerSettings): Promise<Shop> {
  const [{ scheduler }, ledger, keys] = [await startedScheduler(settings), [] as string[], new Set<string>()];
  const act: Shop['act'] =
    (name, ms = 0) =>
    async (...given) => {
      const { idempotencyKey } = given.at(-1) as { readonly idempotencyKey: string };
      await delay(ms);
      if (!keys.has(idempotencyKey)) ledger.push(name);
      keys.add(idempotencyKey);
    };
  const endOf: Shop['endOf'] = async (run) => {
    await reasonOf(run);
    await scheduler.advance('2m');
    return [await run.state(), ...ledger].join(' ');
  };
  return { scheduler, ledger, act, endOf };
}

export function reasonOf(run: Run<unknown>): Promise<string> {
  return run.result().then(() => 'succeeded', String);
}
