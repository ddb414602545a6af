import { getOrInsert } from '../../../../runtime/collections/lists.js';
import type { Random } from '../../../../runtime/ports.js';
import type { WorkItem } from '../../../../sim/setup.js';
import { LIMITS, type TaskDefinition } from '../../../../scheduler/index.js';

/**
 * In half of the seeds, gives most tasks a random priority. Call this last, so that it does not change earlier random
 * choices.
 */
export function drawPriorities(random: Random, items: readonly WorkItem[]): readonly WorkItem[] {
  if (random.between(0, 1) === 0) return items;
  return withEach(items, () => (random.between(0, 2) === 0 ? {} : { priority: random.between(1, LIMITS.priority) }));
}

const LIMIT_KEYS = Object.freeze(['customer', 'host']);
/**
 * These rates sometimes throttle the workload, but still let all tasks finish in time. The last rate is so high that
 * the dispatcher starts several attempts together.
 */
const RATES = Object.freeze([
  { starts: 4, perMs: 1_000 },
  { starts: 10, perMs: 2_000 },
  { starts: 25, perMs: 1_000 },
]);

/**
 * In half of the seeds, assigns most tasks to one of two identically configured limits. The limits are low enough that
 * runs have to wait, and high enough that all runs finish in time.
 */
export function drawLimits(random: Random, items: readonly WorkItem[]): readonly WorkItem[] {
  if (random.between(0, 1) === 0) return items;
  const atOnce = random.between(3, 5);
  const rate = RATES[random.between(0, RATES.length - 1)]!;
  const limit = [{ atOnce }, rate, { atOnce, ...rate }][random.between(0, 2)]!;
  return withEach(items, () => {
    const key = LIMIT_KEYS[random.between(0, LIMIT_KEYS.length)];
    return key === undefined ? {} : { limit: { key, ...limit } };
  });
}

/**
 * Occasionally gives a task a limit in a cluster that cannot enforce limits. Call this last, so that it does not change
 * earlier random choices.
 */
export function drawUnenforceableLimits(random: Random, items: readonly WorkItem[]): readonly WorkItem[] {
  if (random.between(0, 3) > 0) return items;
  return withEach(items, () => (random.between(0, 4) === 0 ? { limit: { key: 'customer', atOnce: 3 } } : {}));
}

/** Calls `draw` once per task, and applies the resulting fields to every submission of that task. */
function withEach(items: readonly WorkItem[], draw: () => Partial<TaskDefinition>): readonly WorkItem[] {
  const drawn = new Map<string, Partial<TaskDefinition>>();
  return items.map((item) => {
    const { task } = item.message as { readonly task?: TaskDefinition };
    if (task === undefined) return item;
    const fields = getOrInsert(drawn, task.id, () => draw());
    return { ...item, message: { ...item.message, task: { ...task, ...fields } } };
  });
}
