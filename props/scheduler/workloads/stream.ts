import type { Random } from '../../../runtime/ports.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import type { WorkItem } from '../../../sim/setup.js';
import { task } from './tasks/default-tasks.js';

function lasting(id: string, durationMs: number, maxAttempts: number): TaskDefinition {
  const simulate = { minDurationMs: durationMs, maxDurationMs: durationMs };
  return task(id, { schedule: { kind: 'now' }, timeoutMs: 10_000, maxAttempts, simulate });
}

const BRIEF: readonly TaskDefinition[] = Object.freeze([
  lasting('brief', 20, 5),
  lasting('brief-once', 10, 1),
  { ...lasting('brief-limited', 10, 5), priority: 7, limit: { key: 'stream', atOnce: 6 } },
]);
const SLOW = lasting('blocking', 900, 5);

/** Returns the task of a run, if `drawStream` submitted it. Each of those tasks has a fixed duration. */
export function streamedTaskOf(runId: string): TaskDefinition | undefined {
  return [...BRIEF, SLOW].find(({ id }) => runId.startsWith(`${id}=stream-`));
}

/** By this time a cluster has usually upgraded and has a dispatcher. */
const EARLIEST_MS = 4_000;
const WAVES = 20;
const BETWEEN_WAVES_MS = 150;

/**
 * Generates bursts of short tasks, so that workers prefetch. One late burst consists of slow tasks. Prefetched runs
 * then have to wait behind them. Some slow tasks are submitted twice concurrently, so that API actors reserve two slots
 * for one task.
 */
export function drawStream(random: Random, client: string, faultMs: number): readonly WorkItem[] {
  const fromMs = random.between(EARLIEST_MS, faultMs - WAVES * BETWEEN_WAVES_MS);
  const slowWave = random.between(WAVES / 2, WAVES - 2);
  return Array.from({ length: WAVES }, (_, wave) =>
    Array.from({ length: random.between(6, 14) }, (_, place) => {
      const drawn = wave === slowWave ? SLOW : BRIEF[random.between(0, BRIEF.length - 1)]!;
      const message = { type: 'submit-task', submissionId: `stream-${wave}-${place}`, task: drawn };
      const item = { atMs: fromMs + wave * BETWEEN_WAVES_MS, to: `${client}/client`, message };
      return wave === slowWave && random.between(0, 1) === 0 ? [item, item] : [item];
    }),
  ).flat(2);
}
