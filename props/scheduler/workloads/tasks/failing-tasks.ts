import type { Random } from '../../../../runtime/ports.js';
import { DEFAULT_LEASE_MS, type Retry, type TaskDefinition } from '../../../../scheduler/index.js';
import { task } from './default-tasks.js';

const RETRY: Retry = Object.freeze({ maxAttempts: 4, initialMs: 100, maxMs: 400, multiplier: 2, jitterPercent: 20 });

/** Generates tasks that fail permanently or temporarily. Some of them have circuit breakers. */
export function drawFailingTasks(random: Random): readonly TaskDefinition[] {
  const behind = (key: string): Partial<TaskDefinition> => {
    const breaker = { failures: random.between(1, 3), pauseMs: random.between(300, 1_000) };
    return { limit: { key, breaker, ...(random.between(0, 1) === 0 ? {} : { atOnce: random.between(1, 2) }) } };
  };
  const flaky = behind('flaky');
  return [
    { ...failing('down', { exitCode: 1 }), ...behind('down') },
    { ...failing('recovers', { failFirst: 2 }), ...flaky },
    { ...failing('healthy', {}), ...flaky },
    { ...failing('bad-input', { exitCode: 64 }), retry: { ...RETRY, never: ['64'] }, ...flaky },
    { ...failing('hurried', { failFirst: 2 }), retry: { ...RETRY, atOnce: ['1'] } },
  ];
}

export function failing(id: string, how: Partial<TaskDefinition['simulate']>): TaskDefinition {
  const simulate = { minDurationMs: 10, maxDurationMs: 100, ...how };
  return {
    ...task(id, { schedule: { kind: 'now' }, timeoutMs: 5_000, leaseMs: DEFAULT_LEASE_MS, simulate }),
    retry: RETRY,
  };
}
