import { toldLimit } from '../../scheduler/definitions/start-limit.js';
import type { Execution } from '../../scheduler/index.js';
import { awaitsRetry } from '../../scheduler/store/hand-over.js';
import { readDiagnosis } from '../status/read-diagnosis.js';
import type { NodeClient, Result } from './with-node.js';
import { NONE_FITS, readRoutingWaits } from './routing-waits.js';

/** Executions listed at once. */
const PAGE = 1_000;

/** Why executions that are due do not run, by their ids: a limit, a quota, or the workers that fit. */
export async function readHeldBack(
  client: NodeClient,
  executions: readonly Execution[],
  nowMs: number,
): Promise<ReadonlyMap<string, string>> {
  const due = executions.filter(({ state, notBeforeMs }) => state === 'PENDING' && notBeforeMs <= nowMs);
  const held = await readRoutingWaits(client, due, () => readRunning(client));
  const limited = due.filter(
    ({ executionId, task }) =>
      task.limit !== undefined && (task.route === undefined || held.get(executionId)?.startsWith(NONE_FITS) !== true),
  );
  if (limited.length === 0) return held;
  const running = await countRunning(client);
  const open = new Set((await readDiagnosis(client)).openBreakers);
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

async function countRunning(client: NodeClient): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  for (const { task } of await readRunning(client)) {
    if (task.limit !== undefined) counts.set(task.limit.key, (counts.get(task.limit.key) ?? 0) + 1);
  }
  return counts;
}

async function readRunning(client: NodeClient): Promise<readonly Execution[]> {
  const running: Execution[] = [];
  let before: Result<'listed'>['next'];
  do {
    const page = { limit: PAGE, state: 'RUNNING', ...(before === undefined ? {} : { before }) } as const;
    const { open, next } = (await client.ask({ verb: 'list', ...page })) as Result<'listed'>;
    // Of a workflow it is the steps that run.
    running.push(...open.filter(({ task }) => task.executor.kind !== 'workflow'));
    before = next;
  } while (before !== undefined);
  return running;
}
