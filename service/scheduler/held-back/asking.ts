import type { Execution } from '../../../scheduler/index.js';
import type { ControlQuestion, ControlResult, Result } from '../control/control-protocol.js';

/** Asks a node, in this process or another; rejects where it does not answer. */
export type Ask = (question: ControlQuestion) => Promise<ControlResult>;

/** Executions listed at once. */
const PAGE = 1_000;

export async function readRunning(ask: Ask): Promise<readonly Execution[]> {
  const running: Execution[] = [];
  let before: Result<'listed'>['next'];
  do {
    const page = { limit: PAGE, state: 'RUNNING', ...(before === undefined ? {} : { before }) } as const;
    const { open, next } = (await ask({ verb: 'list', ...page })) as Result<'listed'>;
    // Of a workflow it is the steps that run.
    running.push(...open.filter(({ task }) => task.executor.kind !== 'workflow'));
    before = next;
  } while (before !== undefined);
  return running;
}
