import { toldLimit } from '../../scheduler/definitions/start-limit.js';
import type { Execution } from '../../scheduler/index.js';
import { readDiagnosis } from '../status/read-diagnosis.js';
import type { NodeClient, Result } from './with-node.js';

/** Executions listed at once. */
const PAGE = 1_000;

/** Why executions that are due do not run, by their ids: those of which a limit lets no other one begin. */
export async function readHeldBack(
  client: NodeClient,
  executions: readonly Execution[],
  nowMs: number,
): Promise<ReadonlyMap<string, string>> {
  const held = new Map<string, string>();
  const limited = executions.filter(
    ({ state, notBeforeMs, task }) => state === 'PENDING' && notBeforeMs <= nowMs && task.limit !== undefined,
  );
  if (limited.length === 0) return held;
  const running = await countRunning(client);
  const open = new Set((await readDiagnosis(client)).openBreakers);
  for (const { executionId, task, attempt } of limited) {
    const { key } = task.limit!;
    const reason = open.has(key)
      ? `held back by limit ${key}: its circuit breaker is open`
      : toldLimit(task.limit!, running.get(key) ?? 0, attempt);
    if (reason !== undefined) held.set(executionId, reason);
  }
  return held;
}

async function countRunning(client: NodeClient): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  let before: Result<'listed'>['next'];
  do {
    const page = { limit: PAGE, state: 'RUNNING', ...(before === undefined ? {} : { before }) } as const;
    const { open, next } = (await client.ask({ verb: 'list', ...page })) as Result<'listed'>;
    for (const { task } of open) {
      // Of a workflow it is the steps that run.
      if (task.limit === undefined || task.executor.kind === 'workflow') continue;
      counts.set(task.limit.key, (counts.get(task.limit.key) ?? 0) + 1);
    }
    before = next;
  } while (before !== undefined);
  return counts;
}
