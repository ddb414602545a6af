import type { TaskDefinition } from '../scheduler/index.js';

const LIMIT_KEYS = 10;

/** With `--queued`, of the task of this number: one of three priorities, and one of ten limits, in turn. */
export function priorityAndLimitOf(
  number: number,
  atOnce: number,
): Required<Pick<TaskDefinition, 'priority' | 'limit'>> {
  return { priority: priorityOf(number), limit: { key: `customer-${number % LIMIT_KEYS}`, atOnce } };
}

export function priorityOf(number: number): number {
  return 4 + (number % 3);
}
