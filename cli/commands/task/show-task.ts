import { isFullTaskId, isRememberedKey, reasonOf, waitOf, type RunRecord } from '../../../scheduler/model/index.js';
import type { Attempt } from '../../../scheduler/index.js';
import { inItsVersion } from '../../../scheduler/rollouts/index.js';
import { withoutPlaceholders } from '../../../service/client/run-facts.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { formatDuration, printTable, type Output } from '../../../terminal/output.js';
import type { TaskFlags } from '../../client/flags.js';
import { heldBackReasons } from '../../client/format-held-back.js';
import { fetchRetry } from '../../client/fetch-retry.js';
import { fetchSteps, printSteps } from './durable-steps.js';
import { colouredState, dueOf } from './list-tasks.js';
import { formatProgress, stripControls, formatWork } from '../../client/format.js';
import { REFUSED, withNode, type Result } from '../../client/with-node.js';

export interface ShowFlags extends TaskFlags {
  readonly steps: number;
}

export async function showTask(executionId: string, flags: ShowFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const { execution: run } = (await client.ask({ verb: 'show', executionId })) as Result<'shown'>;
    const read = run?.task.durable === true ? await fetchSteps(client, executionId) : undefined;
    if (typeof read === 'string') output.note(stripControls(read));
    const steps = typeof read === 'string' ? undefined : read;
    const retry = run && (await fetchRetry(client, run));
    if (flags.json === true) {
      const durable = run && steps && { wait: waitOf(run) ?? null, ...steps };
      output.print(
        JSON.stringify(
          run && { ...withoutPlaceholders(run), ...(durable && { durable }), retriedBy: retry?.executionId },
          null,
          2,
        ),
      );
    } else if (run !== null) {
      const heldBack = await heldBackReasons(client, [run]);
      printRun(output, run, heldBack.get(executionId) ?? dueOf(run));
      if (steps !== undefined) printSteps(output, steps, flags.steps);
      if (retry !== null) output.print(`  retried as ${retry.executionId}  ${colouredState(output, retry)}`);
    }
    if (run !== null) return EXIT.fine;
    // If the argument looks like a task id instead of a run id, suggest listing that task's runs.
    const list = isFullTaskId(executionId) ? `orrery task list --task ${executionId}` : 'orrery task list';
    output.note(`no run with the id ${executionId}. Use "${list}" to see the run ids.`);
    return REFUSED;
  });
}

function printRun(output: Output, run: RunRecord, heldBack: string | undefined): void {
  const { executionId, task, history, result, resultNotKept } = withoutPlaceholders(run);
  output.print(`${executionId}  ${colouredState(output, run)}`);
  if (isRememberedKey(run)) {
    if (run.reason !== undefined) output.print(`  reason: ${stripControls(run.reason)}`);
    return output.print(
      '  the history of this run has expired; only its key is kept, so that a duplicate submission does not run again',
    );
  }
  output.print(`  task ${task.id}: ${formatWork(inItsVersion(run).task.executor)}`);
  if (run.versions !== undefined) output.print(`  version of each attempt: ${run.versions.join(', ')}`);
  if (run.parent !== undefined)
    output.print(`  started by step ${stripControls(run.parent.step)} of ${run.parent.executionId}`);
  if (task.durable === true && run.undo !== undefined) output.print(`  compensation: ${run.undo.state}`);
  if (run.snooze !== undefined && task.durable !== true)
    output.print(`  snoozes: ${run.snooze.count}, the last at ${new Date(run.snooze.atMs).toISOString()}`);
  if (task.priority !== undefined) output.print(`  priority ${task.priority}`);
  if (task.route !== undefined) output.print(`  route ${stripControls(JSON.stringify(task.route))}`);
  if (heldBack !== undefined) output.print(`  ${heldBack}`);
  if (task.executor.kind === 'workflow') output.print(`  to see its steps: orrery workflow show ${executionId}`);
  else if (run.claim !== null) output.print(`  attempt ${run.attempt} is running on ${run.claim.worker}`);
  if (run.progress !== undefined) output.print(`  ${formatProgress(run.progress)}`);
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
    printTable(output, ['ATTEMPT', 'WORKER', 'STARTED', 'TOOK', 'OUTCOME', 'DETAIL'], history.map(row), [0, 3]);
  }
  for (const { attempt, detail } of history) {
    const written = stripControls(detail).split('\n').slice(1);
    if (written.length > 0) output.print([`  output of attempt ${attempt}:`, ...written].join('\n    '));
  }
  if (result !== null) output.print(`  result: ${JSON.stringify(result)}`);
  if (resultNotKept !== undefined) output.print(`  the result was not kept: ${stripControls(resultNotKept)}`);
}
