import { getOrInsert } from '../../../runtime/collections/lists.js';
import { taskIdOf } from '../../../scheduler/model/index.js';
import type { Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { watching } from '../../watching.js';
import { leastTrueMs } from './rates.js';
import { tasksOf } from '../workloads/workload.js';

/**
 * Checks retry budgets. A budget always allows `floor` retries every `perMs`. Any further retries must stay within
 * `percent` of the number of first attempts, counted across dispatcher failovers. Assignments by a deposed dispatcher
 * are ignored, because the store rejects them. A separate test checks that old first attempts stop counting.
 */
export function retriesWithinBudget(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const accounts = new Map<string, { readonly started: Set<string>; onCredit: number; floor?: Sending }>();
  const tokens = new Map<string, number>();
  return watching(['dispatcher-active', 'paced-start-sent'], (fact, { node, atUs }) => {
    if (fact.type === 'dispatcher-active') return void tokens.set(node, fact.token);
    const { key = '', retryBudget: budget } = tasks.get(taskIdOf(fact.executionId))?.limit ?? {};
    if (budget === undefined || tokens.get(node) !== Math.max(...tokens.values())) return undefined;
    const account = getOrInsert(accounts, key, () => ({ started: new Set<string>(), onCredit: 0 }));
    const sending = { token: tokens.get(node), ownMs: fact.sentMs, observedMs: atUs / 1000 };
    if (fact.attempt === 1) account.started.add(fact.executionId);
    else if (msBetween(account.floor, sending) >= leastTrueMs(budget.perMs / budget.floor)) account.floor = sending;
    else account.onCredit++;
    if (100 * account.onCredit <= budget.percent * account.started.size) return undefined;
    return `${key} has had ${account.onCredit} retries beyond its floor, more than ${budget.percent} % of ${account.started.size} first attempts`;
  });
}

interface Sending {
  readonly token: number | undefined;
  readonly ownMs: number;
  readonly observedMs: number;
}

/**
 * Returns the time between two assignments. If one dispatcher made both, its own timestamps are used. The observed
 * times are less accurate, because a node emits observations only after a disk sync. A slow disk can make assignments
 * appear closer together than they were.
 */
function msBetween(earlier: Sending | undefined, later: Sending): number {
  if (earlier === undefined) return Infinity;
  return earlier.token === later.token ? later.ownMs - earlier.ownMs : later.observedMs - earlier.observedMs;
}
