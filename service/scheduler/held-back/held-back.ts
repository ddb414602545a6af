import { toldLimit } from '../../../scheduler/definitions/start-limit.js';
import type { Execution } from '../../../scheduler/index.js';
import { awaitsRetry } from '../../../scheduler/store/hand-over.js';
import type { Result } from '../control/control-protocol.js';
import { readRunning, type Ask } from './asking.js';
import { NONE_FITS, readRoutingWaits } from './routing-waits.js';

/** Why executions that are due do not run, by their ids: a limit, a quota, or the workers that fit. */
export async function readHeldBack(
  ask: Ask,
  executions: readonly Execution[],
  nowMs: number,
): Promise<ReadonlyMap<string, string>> {
  const due = executions.filter(({ state, notBeforeMs }) => state === 'PENDING' && notBeforeMs <= nowMs);
  let reading: Promise<readonly Execution[]> | undefined;
  const readRunningOnce = (): Promise<readonly Execution[]> => (reading ??= readRunning(ask));
  const held = await readRoutingWaits(ask, due, readRunningOnce);
  const limited = due.filter(
    ({ executionId, task }) =>
      task.limit !== undefined && (task.route === undefined || held.get(executionId)?.startsWith(NONE_FITS) !== true),
  );
  if (limited.length === 0) return held;
  const running = countByLimit(await readRunningOnce());
  const open = new Set(((await ask({ verb: 'diagnose' })) as Result<'diagnosis'>).openBreakers);
  for (const execution of limited) {
    const { executionId, task, attempt } = execution;
    const { key } = task.limit!;
    const reason = open.has(key)
      ? `held back by limit ${key}: its circuit breaker is open`
      : toldLimit(task.limit!, running.get(key) ?? 0, awaitsRetry(execution) ? attempt : 0);
    if (reason !== undefined) held.set(executionId, reason);
  }
  return held;
}

function countByLimit(running: readonly Execution[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { task } of running) {
    if (task.limit !== undefined) counts.set(task.limit.key, (counts.get(task.limit.key) ?? 0) + 1);
  }
  return counts;
}
