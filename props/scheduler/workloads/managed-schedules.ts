import type { Random } from '../../../runtime/ports.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import type { PlannedFault } from '../../../sim/index.js';
import type { Setup, WorkItem } from '../../../sim/setup.js';
import { pickOne } from '../../../sim/faults/draws.js';
import { task, cron } from './tasks/default-tasks.js';
import { backfilling, operation } from './operator.js';

/**
 * The ids of the two schedules. `BACKFILLED` is only backfilled. `MANAGED` is also paused, resumed, removed and
 * re-registered.
 */
export const [BACKFILLED, MANAGED] = ['backfilled', 'managed'] as const;
/** Both schedules tick at multiples of this period. */
export const MANAGED_PERIOD_MS = 2_000;

const OVERLAPS = Object.freeze(['allow', 'skip', 'queue-one', 'replace', 'cancel-running'] as const);
const MISFIRES = Object.freeze(['skip', 'run-once'] as const);
const FIRST_COMMAND_MS = 3_000;
const SHORT_PAUSE_MS = 100;
const WEEK_MS = 7 * 24 * 3_600_000;

/** Generates two schedules and an operator's commands for them. Requires the `operator` actor on the first client. */
export function drawManagedSchedules(random: Random, members: number, faultMs: number): readonly WorkItem[] {
  const [backfilled, managed] = [drawSchedule(random, BACKFILLED), drawSchedule(random, MANAGED)];
  const member = (): number => random.between(1, members);
  const backfill = (atMs: number, taskId: string): WorkItem =>
    backfilling(atMs, member(), {
      taskId,
      // Backfill either recent ticks or ticks that are older than the retention period.
      agoMs: random.between(0, 2) === 0 ? WEEK_MS : random.between(0, 10_000),
      spanMs: random.between(1, 6 * MANAGED_PERIOD_MS),
    });
  const change = (atMs: number, how: 'pause' | 'resume' | 'remove'): WorkItem =>
    operation(atMs, member(), { type: 'change-schedule', taskId: MANAGED, change: how });
  const commands: readonly ((atMs: number, soonMs: number) => readonly WorkItem[])[] = [
    (atMs) => [backfill(atMs, MANAGED)],
    (atMs, soonMs) => [change(atMs, 'pause'), change(soonMs, 'resume')],
    (atMs, soonMs) => [change(atMs, 'remove'), registration(soonMs, managed)],
    (atMs, soonMs) => [backfill(atMs, MANAGED), change(soonMs, random.between(0, 1) === 0 ? 'pause' : 'remove')],
    (atMs) => [operation(atMs, member(), { type: 'run-schedule', taskId: MANAGED, submissionId: `now-${atMs}` })],
  ];
  const items = [backfilled, managed].map((schedule) => registration(random.between(500, 2_500), schedule));
  for (let n = 0; n < 3; n++) items.push(backfill(random.between(FIRST_COMMAND_MS, faultMs), BACKFILLED));
  for (let atMs = FIRST_COMMAND_MS; atMs < faultMs - 4_000; atMs += random.between(1, 4_000)) {
    const soonMs = atMs + random.between(1, random.between(0, 1) === 0 ? 300 : 4_000);
    items.push(...commands[random.between(0, commands.length - 1)]!(atMs, soonMs));
  }
  return [...items, change(faultMs + 3_000, 'resume')];
}

/**
 * In half of the seeds, alternately pauses and resumes the schedule every 100 ms for one tick interval. One pause
 * therefore lands just after a tick, and the following resume may go to a member whose clock has not reached that tick
 * yet.
 */
export function drawShortPauses(random: Random, members: number, faultMs: number): readonly WorkItem[] {
  if (random.between(0, 1) === 0) return [];
  const fromMs = random.between(FIRST_COMMAND_MS, faultMs - MANAGED_PERIOD_MS);
  return Array.from({ length: MANAGED_PERIOD_MS / SHORT_PAUSE_MS }, (_, n) =>
    operation(fromMs + n * SHORT_PAUSE_MS, random.between(1, members), {
      type: 'change-schedule',
      taskId: MANAGED,
      change: n % 2 === 0 ? 'pause' : 'resume',
    }),
  );
}

/**
 * In a third of the seeds, sets all clocks back by a few seconds shortly before a `resume`. The schedule is then resumed
 * at a time before its last tick. The jump is too small for the planner to repeat ticks on purpose.
 */
export function drawClockSetback({ workload }: Setup, random: Random, faultMs: number): readonly PlannedFault[] {
  const resumes = workload.filter(({ atMs, message }) => {
    const { request } = message as { readonly request?: { readonly change?: string } };
    return atMs < faultMs && request?.change === 'resume';
  });
  if (random.between(0, 2) > 0 || resumes.length === 0) return [];
  const { atMs } = resumes[random.between(0, resumes.length - 1)]!;
  return [
    {
      name: 'clock-setback',
      fault: 'clock-jump',
      at: { ms: Math.max(0, atMs - random.between(1_000, 4_000)) },
      target: { kind: 'all' },
      params: { offsetMs: -random.between(2_500, 3_500) },
    },
  ];
}

function drawSchedule(random: Random, id: string): TaskDefinition {
  const policies = { misfire: pickOne(random, MISFIRES), overlap: pickOne(random, OVERLAPS) };
  const schedule = cron(`0/${MANAGED_PERIOD_MS / 1000} * * * * *`, policies);
  return task(id, { schedule, simulate: { minDurationMs: 20, maxDurationMs: 600 } });
}

function registration(atMs: number, schedule: TaskDefinition): WorkItem {
  const message = { type: 'submit-task', submissionId: `${schedule.id}-${atMs}`, task: schedule };
  return { atMs, to: 'c2/client', message };
}
