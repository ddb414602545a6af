import { setTimeout as sleep } from 'node:timers/promises';
import { SchedulerUnavailable, TaskRejected } from '../../../tasks/index.js';

/** Repeats a call while the member is down or its store is full. The user's deadline ends the simulation. */
export async function insist<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!(error instanceof SchedulerUnavailable || error instanceof TaskRejected)) throw error;
      await sleep(5_000);
    }
  }
}
