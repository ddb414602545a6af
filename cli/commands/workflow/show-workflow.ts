import { reasonOf, stepsIn, type RunRecord } from '../../../scheduler/model/index.js';
import { stepsOf, withoutPlaceholders } from '../../../service/client/run-facts.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { printTable, type Output } from '../../../terminal/output.js';
import type { TaskFlags } from '../../client/flags.js';
import { colouredState } from '../task/list-tasks.js';
import { fetchRetry } from '../../client/fetch-retry.js';
import { heldBackReasons } from '../../client/format-held-back.js';
import { stripControls } from '../../client/format.js';
import { REFUSED, withNode, type NodeClient, type Result } from '../../client/with-node.js';
import { rowsOfSteps, type Row } from './step-rows.js';

const UNDO_WORDS = Object.freeze({
  UNDOING: 'compensating',
  UNDONE: 'compensated',
  UNDO_FAILED: 'compensation failed',
});

/**
 * A step in the state RUNNING may still be waiting for a worker or a limit. Finding the reason takes one request per
 * step, so it is done for at most this many steps.
 */
const STEPS_QUERIED_MAX = 50;

export async function showWorkflow(runId: string, flags: TaskFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const { execution: run } = (await client.ask({ verb: 'show', executionId: runId })) as Result<'shown'>;
    const isRun = run?.task.executor.kind === 'workflow';
    if (run !== null && isRun) {
      const retry = await fetchRetry(client, run);
      if (flags.json === true)
        output.print(
          JSON.stringify(
            { ...withoutPlaceholders({ ...run, steps: stepsOf(run) }), retriedBy: retry?.executionId },
            null,
            2,
          ),
        );
      else printRun(output, run, await readRows(client, run), retry);
      return EXIT.fine;
    }
    if (flags.json === true) output.print('null');
    const seeElse = run === null ? 'Use "orrery workflow list" to see the run ids.' : 'Use "orrery task show" instead.';
    output.note(`${runId} is not a workflow run. ${seeElse}`);
    return REFUSED;
  });
}

/**
 * Builds one table row per workflow step. A step counts as RUNNING even while it is still queued. The REASON column
 * then says what the step is waiting for.
 */
async function readRows(client: NodeClient, run: RunRecord): Promise<readonly Row[]> {
  const rows = rowsOfSteps(run.executionId, stepsIn(run.task), stepsOf(run));
  const running = rows
    .filter(({ STATE, EXECUTION }) => STATE === 'RUNNING' && EXECUTION !== '')
    .slice(0, STEPS_QUERIED_MAX);
  const shown = await Promise.all(running.map((row) => client.ask({ verb: 'show', executionId: row.EXECUTION })));
  const runs = shown.flatMap((result) => (result as Result<'shown'>).execution ?? []);
  const heldBack = await heldBackReasons(client, runs);
  return rows.map((row) => ({ ...row, REASON: row.REASON || (heldBack.get(row.EXECUTION) ?? '') }));
}

function printRun(output: Output, run: RunRecord, rows: readonly Row[], retry: RunRecord | null): void {
  const { executionId, history } = run;
  const undo = run.undo === undefined ? '' : `, ${UNDO_WORDS[run.undo.state]}`;
  output.print(`${executionId}  ${colouredState(output, run)}${undo}`);
  for (const attempt of history) if (attempt.detail !== '') output.print(`  ${stripControls(reasonOf(attempt))}`);
  const undoColumn = run.undo === undefined ? [] : (['UNDO'] as const);
  const columns: (keyof Row)[] = ['STEP', 'STATE', ...undoColumn, 'AFTER', 'TOOK', 'EXECUTION', 'REASON'];
  const cells = rows.map((row) => columns.map((name) => row[name]));
  printTable(output, columns, cells, [columns.indexOf('TOOK')]);
  if (retry !== null) return output.print(`  retried as ${retry.executionId}  ${colouredState(output, retry)}`);
  if (run.state !== 'FAILED' && run.state !== 'CANCELLED') return;
  const advice =
    run.undo?.state === 'UNDO_FAILED'
      ? 'to resume compensation after fixing the cause'
      : 'to resume from the failed steps';
  output.note(`${advice}: orrery workflow retry ${executionId}`);
}
