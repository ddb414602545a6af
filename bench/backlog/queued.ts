import type { TaskDefinition } from '../../scheduler/index.js';

const LIMIT_KEYS = 10;

/**
 * The priority and concurrency limit of task `number` when `--queued` is given. Tasks cycle through three priorities
 * and ten limit keys.
 */
export function priorityAndLimitOf(
  number: number,
  atOnce: number,
): Required<Pick<TaskDefinition, 'priority' | 'limit'>> {
  return { priority: 4 + (number % 3), limit: { key: `customer-${number % LIMIT_KEYS}`, atOnce } };
}
