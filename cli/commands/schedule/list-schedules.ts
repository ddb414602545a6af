import type { KnownSchedule } from '../../../scheduler/requests/index.js';
import type { SchedulerAnswer } from '../../../scheduler/index.js';
import { allSchedules, type readChanges } from '../../../service/definitions/declared-schedules.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { printTable, type Output } from '../../../terminal/output.js';
import type { NamespaceFlags, TaskFlags } from '../../client/flags.js';
import { formatCron } from '../../client/format.js';
import { REFUSED, withNode, type NodeClient } from '../../client/with-node.js';
import { readSchedule } from '../../client/read-schedule.js';
import { nextOf, formatSchedule } from './format-schedule.js';

export async function listSchedules(flags: NamespaceFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const schedules = await readSchedules(client, flags.namespace);
    if (flags.json === true) output.print(JSON.stringify(schedules, null, 2));
    else printSchedules(output, schedules);
    return EXIT.fine;
  });
}

export async function showSchedule(taskId: string, flags: TaskFlags): Promise<ExitCode> {
  return withNode(flags, async (client, output) => {
    const schedule = (await readSchedule(client, taskId)) ?? null;
    if (flags.json === true) output.print(JSON.stringify(schedule, null, 2));
    else if (schedule !== null) output.print(formatSchedule(schedule).join('\n'));
    if (schedule !== null) return EXIT.fine;
    output.note(noSchedule(taskId));
    return REFUSED;
  });
}

export function noSchedule(taskId: string): string {
  return `no schedule named ${taskId}. Run "orrery schedule list" to see all schedules.`;
}

export async function readSchedules(client: NodeClient, namespace?: string): Promise<readonly KnownSchedule[]> {
  return (await allSchedules(requesterOf(client), namespace)) ?? [];
}

/**
 * Turns a node client into a request function for `readChanges` and `allSchedules`. The function throws if a request
 * fails.
 */
export function requesterOf(client: NodeClient): Parameters<typeof readChanges>[0] {
  return async ({ type: verb, ...fields }) => ({
    ok: true,
    result: (await client.ask({ verb, ...fields } as Parameters<NodeClient['ask']>[0])) as SchedulerAnswer,
  });
}

function printSchedules(output: Output, schedules: readonly KnownSchedule[]): void {
  const rows = schedules.map((schedule) => [
    schedule.task.id,
    formatCron(schedule.task),
    nextOf(schedule),
    schedule.lastExecutionId,
    schedule.lastResult?.state ?? '',
    schedule.lastSuccess === undefined ? '' : new Date(schedule.lastSuccess.endedMs).toISOString(),
    String(schedule.consecutiveFailures ?? ''),
  ]);
  const heads = ['SCHEDULE', 'CRON', 'NEXT', 'LAST EXECUTION', 'LAST RESULT', 'LAST SUCCESS', 'FAILURES'];
  printTable(output, heads, rows);
}
