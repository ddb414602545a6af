import { onTestFinished } from 'vitest';
import type { TestScheduler } from './test-scheduler.js';

/** Closes the scheduler, and starts the next one on its data with the functions that `define` registers. */
export async function deployed(old: TestScheduler, define: (next: TestScheduler) => unknown): Promise<TestScheduler> {
  await old.close();
  const next = old.reopen();
  onTestFinished(() => next.close({ graceMs: 0 }));
  define(next);
  await next.start();
  return next;
}
