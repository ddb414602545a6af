import { randomUUID } from 'node:crypto';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { ControlError } from '../../../service/control/control-client.js';
import type { ControlResult } from '../../../service/control/control-protocol.js';
import { readDefinitionsFile } from '../../../service/definitions/definitions-file.js';
import { commandIdOf, submissionIdOf } from '../../../service/definitions/submission-ids.js';
import { mapInBatches } from '../../../service/client/map-in-batches.js';
import { DEFAULT_PRIORITY, isSubmissionKey, KEY_FORM, type TaskDefinition } from '../../../scheduler/model/index.js';
import { traceOfProcess } from '../../../service/tracing/variables.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { printTable } from '../../../terminal/output.js';
import { readSchedule } from '../../client/read-schedule.js';
import { IN_FILE, nextOf } from '../schedule/format-schedule.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { withAttributes } from '../../client/attributes.js';
import type { SubmitFlags } from '../../client/flags.js';
import { asTasksOf } from '../../client/namespaced-tasks.js';
import { REFUSED, withNode, type NodeClient } from '../../client/with-node.js';

export async function submitTasks(file: string, flags: SubmitFlags): Promise<ExitCode> {
  const defined = chosen(readDefinitionsFile(file, createCalendar()), file, flags.only);
  const tasks = asTasksOf(flags.namespace, defined).map((task) =>
    withPriority(withAttributes(task, flags.attribute), flags.priority),
  );
  const idOf = submissionIds(flags);
  return withNode(flags, async (client, output) => {
    const trace = traceOfProcess();
    const results = await mapInBatches(tasks, (task) =>
      client.ask({ verb: 'submit', submissionId: idOf(task), task, ...(trace && { trace }) }),
    );
    const rows = results.map((result, i) => submitRow(tasks[i], result));
    if (flags.json === true) output.print(JSON.stringify(results, null, 2));
    else {
      printTable(output, ['TASK', 'RESULT', 'EXECUTION'], rows);
      for (const warning of await readWarnings(client, results)) output.note(warning);
    }
    return results.every(({ type }) => type === 'accepted') ? EXIT.fine : REFUSED;
  });
}

/**
 * Returns warnings about submitted schedules that will not behave as the user expects. The submission has already
 * succeeded, so errors from the node are ignored.
 */
async function readWarnings(client: NodeClient, results: readonly ControlResult[]): Promise<readonly string[]> {
  const schedules = results.flatMap((result) =>
    result.type === 'accepted' && result.executionId === '' ? result : [],
  );
  try {
    const warnings = await mapInBatches(schedules, async ({ taskId, isDuplicate }) => {
      const known = await readSchedule(client, taskId);
      if (known === undefined) return [];
      return [
        ...(known.isPaused ? [`${taskId} stays paused until "orrery schedule resume ${taskId}"`] : []),
        ...(nextOf(known) === 'disabled' ? [`${taskId} is disabled; remove "enabled: false" to schedule it`] : []),
        ...(nextOf(known) === 'manual' ? [`${taskId} runs only with "orrery schedule run ${taskId}"`] : []),
        ...(nextOf(known) === 'none' ? [`${taskId} has no future ticks`] : []),
        ...(known.isFromFile && !isDuplicate ? [`${taskId}: ${IN_FILE}`] : []),
      ];
    });
    return warnings.flat();
  } catch (error) {
    if (error instanceof ControlError) return [];
    throw error;
  }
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
      `${file} defines no task ${JSON.stringify(unknown)}. It defines: ${tasks.map(({ id }) => id).join(', ')}`,
    );
  }
  return tasks.filter(({ id }) => only?.includes(id) ?? true);
}

function submissionIds({ once, submissionId }: SubmitFlags): (task: TaskDefinition) => string {
  if (once === true && submissionId !== undefined)
    throw new UsageError('--once and --submission-id cannot be combined');
  if (once === true) return submissionIdOf;
  if (submissionId !== undefined && !isSubmissionKey(submissionId))
    throw new UsageError(`--submission-id: use ${KEY_FORM}`);
  const id = submissionId ?? randomUUID();
  return (task) => commandIdOf(id, task);
}

function submitRow(task: TaskDefinition | undefined, result: ControlResult): readonly string[] {
  const taskId = task?.id ?? '';
  if (result.type === 'rejected') return [taskId, `rejected: ${result.reason}`, ''];
  if (result.type !== 'accepted') return [taskId, result.type, ''];
  const what = result.isDuplicate ? 'already submitted' : 'accepted';
  return [
    result.taskId,
    what,
    result.executionId === '' ? `schedule, generation ${result.generation}` : result.executionId,
  ];
}
