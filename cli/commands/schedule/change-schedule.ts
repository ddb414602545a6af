import { randomUUID } from 'node:crypto';
import type { ScheduleChange } from '../../../scheduler/requests/index.js';
import type { ControlResult } from '../../../service/control/control-protocol.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import type { Output } from '../../../terminal/output.js';
import type { TaskFlags } from '../../client/flags.js';
import { REFUSED, withNode } from '../../client/with-node.js';
import { noSchedule } from './list-schedules.js';
import { readSchedule } from '../../client/read-schedule.js';
import { IN_FILE, nextOf } from './format-schedule.js';

const DONE = Object.freeze({ pause: 'paused', resume: 'resumed', remove: 'removed' });

export async function changeSchedule(taskId: string, change: ScheduleChange, flags: TaskFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const known = change === 'pause' ? undefined : await readSchedule(client, taskId);
    const result = await client.ask({ verb: 'change-schedule', taskId, change });
    if (change === 'resume' && known !== undefined && nextOf(known) === 'disabled')
      output.note(`${taskId} stays disabled; remove "enabled: false" from its definition, and submit it again`);
    if (change === 'remove' && known?.isFromFile === true && result.type === 'schedule-changed')
      output.note(`${taskId}: ${IN_FILE}`);
    const isSo = result.type === 'schedule-changed' && result.isDuplicate;
    return printResult(
      output,
      flags,
      taskId,
      result,
      isSo ? `${taskId} is already ${change === 'resume' ? 'active' : DONE[change]}` : `${DONE[change]} ${taskId}`,
    );
  });
}

export async function runSchedule(taskId: string, flags: TaskFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const result = await client.ask({ verb: 'run-schedule', taskId, submissionId: randomUUID() });
    return printResult(output, flags, taskId, result, result.type === 'accepted' ? result.executionId : '');
  });
}

function printResult(
  output: Output,
  { json }: TaskFlags,
  taskId: string,
  result: ControlResult,
  done: string,
): ExitCode {
  const isDone = result.type === 'schedule-changed' || result.type === 'accepted';
  if (json === true) output.print(JSON.stringify(result, null, 2));
  else if (isDone) output.print(done);
  else output.note(result.type === 'rejected' ? `${taskId}: ${result.reason}` : noSchedule(taskId));
  return isDone ? EXIT.fine : REFUSED;
}
