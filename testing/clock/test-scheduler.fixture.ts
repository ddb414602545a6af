import { onTestFinished } from 'vitest';
import type { TestSchedulerSettings } from './settings.js';
import { TestScheduler } from './test-scheduler.js';

export const START = '2030-01-01T00:00:00.000Z';

/** A started scheduler that is closed when the test ends, and the warnings that it logs. */
export async function startedScheduler(
  settings: TestSchedulerSettings = {},
): Promise<{ scheduler: TestScheduler; warnings: string[] }> {
  const warnings: string[] = [];
  const scheduler = new TestScheduler({
    now: START,
    log: (level, event) => void (level !== 'info' && warnings.push(event)),
    ...settings,
  });
  onTestFinished(() => scheduler.close({ graceMs: 0 }));
  await scheduler.start();
  return { scheduler, warnings };
}

/** The milliseconds since `START`, on the caller's clock. */
export function elapsedMs(now = new Date()): number {
  return now.getTime() - Date.parse(START);
}
