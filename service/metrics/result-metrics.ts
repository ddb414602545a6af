import { performance, wallClockMs } from '../../runtime/node/real-time.js';
import type { KnownSchedule } from '../../scheduler/requests/index.js';
import type { LastSuccess } from '../client/node-archive.js';
import { settledWithin } from '../client/settled-within.js';
import type { ScrapedMetrics } from './scraped-metrics.js';

/** A scrape waits this long for the store or the archive, and otherwise reports the previous values. */
const READ_TIMEOUT_MS = 2_000;
/** A reading is reused for this many times its duration, so that thousands of schedules do not slow the node down. */
const REUSE_FACTOR = 50;
const REUSE_MAX_MS = 60_000;

export interface ResultSources {
  /** Resolves with undefined if the store does not respond. */
  schedules(): Promise<readonly KnownSchedule[] | undefined>;
  /** The last success of up to `limit` tasks in the archive. */
  lastSuccesses(limit: number): Promise<readonly LastSuccess[] | undefined>;
}

/** The results of tasks and schedules in the whole cluster. They come from stored data, so they survive a restart. */
export function resultMetrics(metrics: ScrapedMetrics, sources: ResultSources, maxTasks: number): void {
  const allSchedules = reusing(() => sources.schedules());
  const lastSuccesses = reusing(() => sources.lastSuccesses(maxTasks));
  const schedules = async (): Promise<readonly KnownSchedule[]> => mostOverdue((await allSchedules()) ?? [], maxTasks);
  const bySchedule = (pick: (schedule: KnownSchedule) => number | undefined) => async () =>
    Object.fromEntries(
      (await schedules()).flatMap((schedule) => {
        const value = pick(schedule);
        return value === undefined ? [] : [[schedule.task.id, value]];
      }),
    );
  const successesOfSchedules = bySchedule(({ lastSuccess }) => (lastSuccess?.endedMs ?? 0) / 1000);
  metrics.gauge(
    'orrery_task_last_success_timestamp_seconds',
    'When a run of the task or schedule last succeeded. 0 for a schedule without a success.',
    async () => {
      const [archived = [], times] = await Promise.all([lastSuccesses(), successesOfSchedules()]);
      const all = new Map(Object.entries(times));
      for (const { task, endedMs } of archived) all.set(task, Math.max(all.get(task) ?? 0, endedMs / 1000));
      return Object.fromEntries(all);
    },
    'task',
  );
  metrics.gauge(
    'orrery_schedule_success_due_timestamp_seconds',
    'The first tick of the schedule after its last success. Absent if the schedule is paused or has no next tick.',
    bySchedule(({ successDueMs }) => successDueMs && successDueMs / 1000),
    'task',
  );
  metrics.gauge(
    'orrery_schedule_consecutive_failures',
    'Runs of the schedule that have failed since its last success.',
    bySchedule(({ consecutiveFailures }) => consecutiveFailures),
    'task',
  );
  const count = async (): Promise<number | undefined> => (await allSchedules())?.length;
  metrics.gauge('orrery_schedules', 'Schedules in the cluster, including those beyond the cap on task labels.', count);
}

/** Selects the schedules that have waited longest for a success, so that the cap does not hide a broken one. */
function mostOverdue(schedules: readonly KnownSchedule[], count: number): readonly KnownSchedule[] {
  const nowMs = wallClockMs();
  const rankOf = ({ successDueMs = nowMs }: KnownSchedule): number => Math.min(successDueMs, nowMs);
  return schedules.toSorted((left, right) => rankOf(left) - rankOf(right)).slice(0, count);
}

/** Shares one reading among the metrics of a scrape. If a reading fails, the previous value stays. */
function reusing<T>(read: () => Promise<T | undefined>): () => Promise<T | undefined> {
  let value: T | undefined;
  let reading: Promise<void> | undefined;
  let reusedUntilMs = 0;
  const readAgain = async (): Promise<void> => {
    const startMs = performance.now();
    value = (await read().catch(() => undefined)) ?? value;
    reusedUntilMs = performance.now() + Math.min(REUSE_FACTOR * (performance.now() - startMs), REUSE_MAX_MS);
    reading = undefined;
  };
  return async () => {
    if (performance.now() >= reusedUntilMs) await settledWithin((reading ??= readAgain()), READ_TIMEOUT_MS);
    return value;
  };
}
