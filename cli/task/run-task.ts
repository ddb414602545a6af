import { randomUUID } from 'node:crypto';
import { createCalendar } from '../../runtime/node/index.js';
import {
  DEFAULT_PRIORITY,
  isSubmissionKey,
  KEY_FORM,
  type Attempt,
  type Execution,
  type TaskDefinition,
} from '../../scheduler/index.js';
import type { ControlResult } from '../../service/scheduler/control/control-protocol.js';
import { reasonOf } from '../../scheduler/store/execution.js';
import { isRememberedKey } from '../../scheduler/retention/remembered-key.js';
import { inItsVersion } from '../../scheduler/rollouts/choice.js';
import { readDefinitionsFile } from '../../service/scheduler/definitions-file.js';
import { submissionIdOf } from '../../service/scheduler/submit-definitions.js';
import { submitTogether } from '../../service/scheduler/submit-together.js';
import { traceOfProcess } from '../../service/tracing/variables.js';
import { EXIT } from '../exit-code.js';
import { formatDuration, renderTable, type Output } from '../output.js';
import { withAttributes } from './attributes.js';
import type { SubmitFlags, TaskFlags } from './flags.js';
import { colouredState } from './list-tasks.js';
import { shownProgress, shownText, shownWork } from './shown-text.js';
import { readHeldBack } from './held-back.js';
import { isOfFirstRelease, REFUSED, withNode, type Result } from './with-node.js';
import { UsageError } from '../usage-error.js';
import { inNamespace } from '../../scheduler/namespaces/names.js';

/** Answers the exit code. */
export async function submitTasks(file: string, flags: SubmitFlags): Promise<number> {
  const chosenTasks = chosen(readDefinitionsFile(file, createCalendar()), file, flags.only);
  const tasks = chosenTasks
    .map((task) => withAttributes(task, flags.attribute))
    .map((task) => withPriority(inNamespace(task, flags.namespace), flags.priority));
  const idOf = submissionIds(flags);
  return withNode(flags, async (client, output) => {
    const trace = traceOfProcess();
    const traced = trace === undefined || (await isOfFirstRelease(client)) ? {} : { trace };
    const results = await submitTogether(tasks, (task) =>
      client.ask({ verb: 'submit', submissionId: idOf(task), task, ...traced }),
    );
    if (flags.json === true) output.print(JSON.stringify(results, null, 2));
    else
      output.print(
        renderTable(
          output,
          ['TASK', 'RESULT', 'EXECUTION'],
          results.map((result, i) => submitRow(tasks[i], result)),
        ),
      );
    return results.every(({ type }) => type === 'accepted') ? EXIT.fine : REFUSED;
  });
}

function withPriority(task: TaskDefinition, priority: number | undefined): TaskDefinition {
  if (priority === undefined) return task;
  const { priority: _own, ...rest } = task;
  return priority === DEFAULT_PRIORITY ? rest : { ...rest, priority };
}

function chosen(
  tasks: readonly TaskDefinition[],
  file: string,
  only: readonly string[] | undefined,
): readonly TaskDefinition[] {
  const unknown = only?.find((id) => !tasks.some((task) => task.id === id));
  if (unknown !== undefined) {
    throw new UsageError(
      `${file} defines no task ${JSON.stringify(unknown)}; it has ${tasks.map(({ id }) => id).join(', ')}`,
    );
  }
  return tasks.filter(({ id }) => only?.includes(id) ?? true);
}

function submissionIds({ once, submissionId }: SubmitFlags): (task: TaskDefinition) => string {
  if (once === true && submissionId !== undefined)
    throw new UsageError('--once and --submission-id exclude each other; give one');
  if (once === true) return submissionIdOf;
  if (submissionId !== undefined && !isSubmissionKey(submissionId))
    throw new UsageError(`--submission-id: use ${KEY_FORM}`);
  const id = submissionId ?? randomUUID();
  return () => id;
}

function submitRow(task: TaskDefinition | undefined, result: ControlResult): readonly string[] {
  const taskId = task?.id ?? '';
  if (result.type === 'rejected') return [taskId, `rejected: ${result.reason}`, ''];
  if (result.type !== 'accepted') return [taskId, result.type, ''];
  const what = result.isDuplicate ? 'known already' : 'accepted';
  return [taskId, what, result.executionId === '' ? `schedule, generation ${result.generation}` : result.executionId];
}

/** Answers the exit code. */
export async function showTask(executionId: string, flags: TaskFlags): Promise<number> {
  return withNode(flags, async (client, output) => {
    const { execution } = (await client.ask({ verb: 'show', executionId })) as Result<'shown'>;
    if (flags.json === true) output.print(JSON.stringify(execution, null, 2));
    else if (execution !== null) {
      const heldBack = await readHeldBack(client, [execution], Date.now());
      printExecution(output, execution, heldBack.get(executionId));
    }
    if (execution !== null) return EXIT.fine;
    output.note(`there is no execution ${executionId}; "orrery task list" names those there are`);
    return REFUSED;
  });
}

function printExecution(output: Output, execution: Execution, heldBack: string | undefined): void {
  const { executionId, task, history, result } = execution;
  output.print(`${executionId}  ${colouredState(output, execution)}`);
  if (isRememberedKey(execution)) {
    return output.print(
      '  its history is no longer kept; its key is known, so that the same submission does not run it again',
    );
  }
  output.print(`  task ${task.id}: ${shownWork(inItsVersion(execution).task.executor)}`);
  if (execution.versions !== undefined) output.print(`  version of each attempt: ${execution.versions.join(', ')}`);
  if (task.priority !== undefined) output.print(`  priority ${task.priority}`);
  if (task.route !== undefined) output.print(`  route ${shownText(JSON.stringify(task.route))}`);
  if (heldBack !== undefined) output.print(`  ${heldBack}`);
  if (task.executor.kind === 'workflow') output.print(`  its steps: orrery workflow show ${executionId}`);
  else if (execution.claim !== null) output.print(`  attempt ${execution.attempt} runs on ${execution.claim.worker}`);
  if (execution.progress !== undefined) output.print(`  ${shownProgress(execution.progress)}`);
  const row = (a: Attempt): readonly string[] => [
    String(a.attempt),
    a.worker,
    new Date(a.startedMs).toISOString(),
    // Two nodes have told them by their own clocks.
    formatDuration(Math.max(0, a.endedMs - a.startedMs)),
    a.outcome,
    shownText(reasonOf(a)).replace(/\t/g, ' '),
  ];
  if (history.length > 0) {
    output.print(
      renderTable(output, ['ATTEMPT', 'WORKER', 'STARTED', 'TOOK', 'OUTCOME', 'DETAIL'], history.map(row), [0, 3]),
    );
  }
  for (const { attempt, detail } of history) {
    const written = shownText(detail).split('\n').slice(1);
    if (written.length > 0) output.print([`  attempt ${attempt} wrote:`, ...written].join('\n    '));
  }
  if (result !== null) output.print(`  result: ${JSON.stringify(result)}`);
}

/** Answers the exit code. */
export async function cancelTask(executionId: string, flags: TaskFlags): Promise<number> {
  return withNode(flags, async (client, output) => {
    const result = await client.ask({ verb: 'cancel', executionId });
    if (flags.json === true) output.print(JSON.stringify(result, null, 2));
    else if (result.type === 'cancelled') output.print(`cancelled ${executionId}`);
    else if (result.type === 'not-cancelled') output.note(`${executionId} was not cancelled: ${result.reason}`);
    return result.type === 'cancelled' ? EXIT.fine : REFUSED;
  });
}
