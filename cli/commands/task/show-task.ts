import { isFullTaskId, reasonOf, waitOf } from '../../../scheduler/model/index.js';
import type { Attempt, Execution } from '../../../scheduler/index.js';
import { isRememberedKey } from '../../../scheduler/retention/index.js';
import { inItsVersion } from '../../../scheduler/rollouts/index.js';
import { EXIT } from '../../../terminal/exit-code.js';
import { formatDuration, renderTable, type Output } from '../../../terminal/output.js';
import type { TaskFlags } from '../../client/flags.js';
import { heldBackReasons } from '../../client/format-held-back.js';
import { fetchRetry, fetchSteps, printSteps } from './durable-steps.js';
import { colouredState, dueOf } from './list-tasks.js';
import { formatProgress, stripControls, formatWork } from '../../client/format.js';
import { REFUSED, withNode, type Result } from '../../client/with-node.js';

export interface ShowFlags extends TaskFlags {
  readonly steps: number;
}

/** Returns the exit code. */
export async function showTask(executionId: string, flags: ShowFlags): Promise<number> {
  return withNode(flags, async (client, output) => {
    const { execution } = (await client.ask({ verb: 'show', executionId })) as Result<'shown'>;
    const read = execution?.task.durable === true ? await fetchSteps(client, executionId) : undefined;
    if (typeof read === 'string') output.note(stripControls(read));
    const steps = typeof read === 'string' ? undefined : read;
    if (flags.json === true) {
      const durable = execution && steps && { wait: waitOf(execution) ?? null, ...steps };
      output.print(JSON.stringify(durable ? { ...execution, durable } : execution, null, 2));
    } else if (execution !== null) {
      const heldBack = await heldBackReasons(client, [execution]);
      printExecution(output, execution, heldBack.get(executionId) ?? dueOf(execution));
      if (steps !== undefined) printSteps(output, steps, flags.steps);
      const retry = await fetchRetry(client, execution);
      if (retry !== null)
        output.print(`  retried from its failed step as ${retry.executionId}  ${colouredState(output, retry)}`);
    }
    if (execution !== null) return EXIT.fine;
    // If the argument looks like a task id instead of a run id, suggest listing that task's runs.
    const list = isFullTaskId(executionId) ? `orrery task list --task ${executionId}` : 'orrery task list';
    output.note(`no run with the id ${executionId}. Use "${list}" to see the run ids.`);
    return REFUSED;
  });
}

function printExecution(output: Output, execution: Execution, heldBack: string | undefined): void {
  const { executionId, task, history, result } = execution;
  output.print(`${executionId}  ${colouredState(output, execution)}`);
  if (isRememberedKey(execution)) {
    if (execution.reason !== undefined) output.print(`  reason: ${stripControls(execution.reason)}`);
    return output.print(
      '  the history of this run has expired; only its key is kept, so that a duplicate submission does not run again',
    );
  }
  output.print(`  task ${task.id}: ${formatWork(inItsVersion(execution).task.executor)}`);
  if (execution.versions !== undefined) output.print(`  version of each attempt: ${execution.versions.join(', ')}`);
  if (execution.parent !== undefined)
    output.print(`  started by step ${stripControls(execution.parent.step)} of ${execution.parent.executionId}`);
  if (task.durable === true && execution.undo !== undefined) output.print(`  compensation: ${execution.undo.state}`);
  if (execution.snooze !== undefined && task.durable !== true)
    output.print(`  snoozes: ${execution.snooze.count}, the last at ${new Date(execution.snooze.atMs).toISOString()}`);
  if (task.priority !== undefined) output.print(`  priority ${task.priority}`);
  if (task.route !== undefined) output.print(`  route ${stripControls(JSON.stringify(task.route))}`);
  if (heldBack !== undefined) output.print(`  ${heldBack}`);
  if (task.executor.kind === 'workflow') output.print(`  to see its steps: orrery workflow show ${executionId}`);
  else if (execution.claim !== null)
    output.print(`  attempt ${execution.attempt} is running on ${execution.claim.worker}`);
  if (execution.progress !== undefined) output.print(`  ${formatProgress(execution.progress)}`);
  const row = (a: Attempt): readonly string[] => [
    String(a.attempt),
    a.worker,
    new Date(a.startedMs).toISOString(),
    // The two timestamps come from different nodes' clocks, so the difference can be negative.
    formatDuration(Math.max(0, a.endedMs - a.startedMs)),
    a.outcome,
    stripControls(reasonOf(a)).replace(/\t/g, ' '),
  ];
  if (history.length > 0) {
    output.print(
      renderTable(output, ['ATTEMPT', 'WORKER', 'STARTED', 'TOOK', 'OUTCOME', 'DETAIL'], history.map(row), [0, 3]),
    );
  }
  for (const { attempt, detail } of history) {
    const written = stripControls(detail).split('\n').slice(1);
    if (written.length > 0) output.print([`  output of attempt ${attempt}:`, ...written].join('\n    '));
  }
  if (result !== null) output.print(`  result: ${JSON.stringify(result)}`);
}
