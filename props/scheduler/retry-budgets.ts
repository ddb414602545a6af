import { taskIdOf } from '../../scheduler/store/keys.js';
import type { Monitor } from '../../sim/properties/property.js';
import type { Setup } from '../../sim/setup.js';
import { watching } from '../watching.js';
import { leastTrueMs } from './rates.js';
import { tasksOf } from './users/workload.js';

/**
 * Every retry is paid for, by the floor or by first attempts, in one account for all dispatchers. What a deposed one still
 * sends the store refuses, so it is not judged. Credit does not expire here; that it does has a test of its own.
 */
export function retriesWithinBudget(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const accounts = new Map<string, { readonly begun: Set<string>; onCredit: number; floorMs: number }>();
  const tokens = new Map<string, number>();
  return watching(['dispatcher-active', 'paced-start-sent'], (fact, { node, atUs }) => {
    if (fact.type === 'dispatcher-active') return void tokens.set(node, fact.token);
    const { key = '', retryBudget: budget } = tasks.get(taskIdOf(fact.executionId))?.limit ?? {};
    if (budget === undefined || tokens.get(node) !== Math.max(...tokens.values())) return undefined;
    const account = accounts.get(key) ?? { begun: new Set(), onCredit: 0, floorMs: -Infinity };
    accounts.set(key, account);
    const atMs = atUs / 1000;
    if (fact.attempt === 1) account.begun.add(fact.executionId);
    else if (atMs - account.floorMs >= leastTrueMs(budget.perMs / budget.floor)) account.floorMs = atMs;
    else account.onCredit++;
    if (100 * account.onCredit <= budget.percent * account.begun.size) return undefined;
    return `${key} has had ${account.onCredit} retries beyond its floor, more than ${budget.percent} % of ${account.begun.size} first attempts`;
  });
}
