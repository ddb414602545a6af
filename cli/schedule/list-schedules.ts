import { createCalendar } from '../../runtime/node/index.js';
import type { KnownSchedule } from '../../scheduler/api/messages.js';
import type { CronSchedule } from '../../scheduler/index.js';
import { allSchedules } from '../../service/scheduler/declared-schedules.js';
import { EXIT } from '../exit-code.js';
import { renderTable, type Output } from '../output.js';
import type { TaskFlags } from '../task/flags.js';
import { formatCron } from '../task/list-tasks.js';
import { shownWork } from '../task/shown-text.js';
import { REFUSED, withNode, type NodeClient, type Result } from '../task/with-node.js';

/** Answers the exit code. */
export async function listSchedules(flags: TaskFlags): Promise<number> {
  return withNode(flags, async (client, output) => {
    const schedules = await readSchedules(client);
    if (flags.json === true) output.print(JSON.stringify(schedules, null, 2));
    else printSchedules(output, schedules);
    return EXIT.fine;
  });
}

/** Answers the exit code. */
export async function showSchedule(taskId: string, flags: TaskFlags): Promise<number> {
  return withNode(flags, async (client, output) => {
    const answer = (await client.ask({ verb: 'schedules', limit: 1, task: taskId })) as Result<'schedules'>;
    const schedule = answer.schedules[0] ?? null;
    if (flags.json === true) output.print(JSON.stringify(schedule, null, 2));
    else if (schedule !== null) printSchedule(output, schedule);
    if (schedule !== null) return EXIT.fine;
    output.note(noSchedule(taskId));
    return REFUSED;
  });
}

export function noSchedule(taskId: string): string {
  return `there is no schedule ${taskId}; "orrery schedule list" names those there are`;
}

export async function readSchedules(client: NodeClient): Promise<readonly KnownSchedule[]> {
  const ask = async ({ type: verb, ...fields }: Parameters<Parameters<typeof allSchedules>[0]>[0]) => {
    return { ok: true, result: (await client.ask({ verb, ...fields })) as Result<'schedules'> } as const;
  };
  return (await allSchedules(ask)) ?? [];
}

function printSchedules(output: Output, schedules: readonly KnownSchedule[]): void {
  const rows = schedules.map((schedule) => [
    schedule.task.id,
    formatCron(schedule.task),
    nextOf(schedule),
    schedule.lastExecutionId,
  ]);
  output.print(renderTable(output, ['SCHEDULE', 'CRON', 'NEXT', 'LAST EXECUTION'], rows));
}

function nextOf({ isPaused, nextMs, task: { schedule } }: KnownSchedule): string {
  if (isPaused) return 'paused';
  if (nextMs !== null) return new Date(nextMs).toISOString();
  // It has had its last tick, or the node has older zone data than who submitted it.
  const { expression, timeZone, rules } = schedule as CronSchedule;
  return createCalendar().findFault(expression, timeZone, rules) === undefined ? 'none' : 'unknown';
}

function printSchedule(output: Output, schedule: KnownSchedule): void {
  const { task, generation, isFromFile, lastExecutionId } = schedule;
  output.print(`${task.id}  ${formatCron(task)}`);
  if (task.description !== '') output.print(`  ${task.description}`);
  output.print(`  ${shownWork(task.executor)}`);
  output.print(`  next tick: ${nextOf(schedule)}`);
  output.print(`  last execution: ${lastExecutionId === '' ? 'none' : lastExecutionId}`);
  output.print(`  generation ${generation}, from ${isFromFile ? 'a definitions file' : 'a command'}`);
}
