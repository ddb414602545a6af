import { isTerminal, reasonOf, type RunRecord } from '../../../scheduler/model/index.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { printTable } from '../../../terminal/output.js';
import type { ListFlags } from '../../client/flags.js';
import { noteGaps } from '../../client/missing-history.js';
import { fetchList, runsAsShown, colouredState, formatPlace, formatTime } from '../task/list-tasks.js';
import { stripControls } from '../../client/format.js';
import { withNode } from '../../client/with-node.js';

export async function listWorkflows(flags: ListFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const { open, done, next, gaps } = await fetchList(client, flags, { workflows: true });
    noteGaps(output, gaps);
    if (flags.json === true) {
      output.print(JSON.stringify({ ...runsAsShown({ open, done }), next, gaps }, null, 2));
      return EXIT.fine;
    }
    const rows = [...open, ...done].map((run) => [
      run.executionId,
      colouredState(output, run),
      stepsDone(run),
      formatTime(output, run.createdMs),
      isTerminal(run.state) ? formatTime(output, run.finishedMs) : '',
      stripControls(run.history.map(reasonOf).join('')).replace(/\s+/g, ' '),
    ]);
    printTable(output, ['RUN', 'STATE', 'STEPS', 'CREATED', 'ENDED', 'REASON'], rows);
    if (next !== undefined) output.note(`next page: --before ${formatPlace(next)}`);
    return EXIT.fine;
  });
}

/** Formats the number of succeeded steps, such as `2/5`. */
function stepsDone({ task, steps = [] }: RunRecord): string {
  const count = task.executor.kind === 'workflow' ? task.executor.steps.length : 0;
  return `${steps.filter(({ state }) => state === 'SUCCEEDED').length}/${count}`;
}
