import { setTimeout as sleep } from 'node:timers/promises';
import type { ScheduleOptions, Scheduler } from '../../../../../tasks/index.js';
import { outcomeOf } from '../expect.js';

/** Numbered ticks, one second apart, that start soon. A fraction, such as 1.5, is a time between two ticks. */
export class Ticks {
  /** Tick 0 is the first full second that leaves 0.7 s to create the schedule. */
  readonly #startMs = 1_000 * Math.ceil(Date.now() / 1_000 + 0.7);

  /** The options of a schedule that has the ticks 0 to `count - 1`. */
  first(count: number): ScheduleOptions {
    return { cron: '* * * * * *', start: this.dateOf(0), end: this.dateOf(count - 0.5) };
  }

  dateOf(tick: number): Date {
    return new Date(this.#startMs + 1_000 * tick);
  }

  numberOf(dueAt: Date | undefined): number {
    return (Number(dueAt) - this.#startMs) / 1_000;
  }

  msUntil(tick: number): number {
    return Math.max(0, Number(this.dateOf(tick)) - Date.now());
  }

  until(tick: number): Promise<void> {
    return sleep(this.msUntil(tick));
  }
}

/** For each tick, oldest first, the result of its run, or why it has no run. */
export async function tickResults(scheduler: Scheduler, id: string): Promise<unknown[]> {
  const ticks = (await scheduler.schedules.ticks(id)).toReversed();
  return Promise.all(
    ticks.map(async ({ runId, outcome }) => (runId ? outcomeOf(scheduler.run(runId).result()) : outcome)),
  );
}
