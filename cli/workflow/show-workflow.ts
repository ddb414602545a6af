import { stepsIn } from '../../scheduler/definitions/sub-workflows.js';
import type { Execution } from '../../scheduler/index.js';
import { reasonOf } from '../../scheduler/store/execution.js';
import { stepsOf } from '../../service/scheduler/shown-steps.js';
import { EXIT } from '../exit-code.js';
import { renderTable, type Output } from '../output.js';
import type { TaskFlags } from '../task/flags.js';
import { colouredState } from '../task/list-tasks.js';
import { shownText } from '../task/shown-text.js';
import { REFUSED, withNode, type Result } from '../task/with-node.js';
import { rowsOfSteps, type Row } from './step-rows.js';

const UNDO_WORDS = Object.freeze({ UNDOING: 'being undone', UNDONE: 'undone', UNDO_FAILED: 'not undone as a whole' });

/** Answers the exit code. */
export async function showWorkflow(runId: string, flags: TaskFlags): Promise<number> {
  return withNode(flags, async (client, output) => {
    const { execution } = (await client.ask({ verb: 'show', executionId: runId })) as Result<'shown'>;
    const isRun = execution?.task.executor.kind === 'workflow';
    if (execution !== null && isRun) {
      if (flags.json === true) output.print(JSON.stringify({ ...execution, steps: stepsOf(execution) }, null, 2));
      else printRun(output, execution);
      return EXIT.fine;
    }
    if (flags.json === true) output.print('null');
    const seeElse = execution === null ? '"orrery workflow list" names those there are' : 'see "orrery task show"';
    output.note(`${runId} is no run of a workflow; ${seeElse}`);
    return REFUSED;
  });
}

function printRun(output: Output, run: Execution): void {
  const { executionId, task, history } = run;
  const undo = run.undo === undefined ? '' : `, ${UNDO_WORDS[run.undo.state]}`;
  output.print(`${executionId}  ${colouredState(output, run)}${undo}`);
  for (const attempt of history) if (attempt.detail !== '') output.print(`  ${shownText(reasonOf(attempt))}`);
  const undoColumn = run.undo === undefined ? [] : (['UNDO'] as const);
  const columns: (keyof Row)[] = ['STEP', 'STATE', ...undoColumn, 'AFTER', 'TOOK', 'EXECUTION', 'REASON'];
  const rows = rowsOfSteps(executionId, stepsIn(task), stepsOf(run)).map((row) => columns.map((name) => row[name]));
  output.print(renderTable(output, columns, rows, [columns.indexOf('TOOK')]));
  if (run.state !== 'FAILED' && run.state !== 'CANCELLED') return;
  const purpose =
    run.undo?.state === 'UNDO_FAILED' ? 'to go on undoing once the cause is mended' : 'to go on from there';
  output.note(`${purpose}: orrery workflow retry ${executionId}`);
}
