import { expect, test } from 'vitest';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import type { Message } from '../../../runtime/schema/data.js';
import { createCalendar } from '../../../runtime/node/calendar.js';
import type { Calendar } from '../../../runtime/ports.js';
import { clock } from '../../clock/clock.js';
import { CLOCK_ACTOR } from '../../clock/cluster-time-user.js';
import { declaredId } from '../../model/run/ids.js';
import type { CronSchedule, TaskDefinition } from '../../model/task.js';
import { SingleNode, taskOf } from '../../single-node.fixture.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../options.js';
import { planner } from '../../schedules/planner/planner.js';
import { KEYS, lastPartOf, scheduleKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import type { Cursor, Tick } from '../../model/run/records.js';
import { backfilledSchedule, isEnded, newSchedule, nextGeneration, pausedInBackup } from '../../store/schedule.js';
import { api } from '../api.js';
import type { ScheduleChange, SchedulerAnswer, SchedulerRequest } from '../../requests/messages.js';
import { runIn } from '../../store/stored-run.js';

class Cluster extends SingleNode {
  constructor({ plans = true, assigns = true } = {}) {
    const params = { ...DEFAULT_SCHEDULER_OPTIONS, assigns };
    const clockActor = { name: CLOCK_ACTOR, definition: clock, params };
    const planners = plans ? [{ name: 'planner', definition: planner, params }] : [];
    super(raftCoordinator, clockActor, ...planners, { name: 'scheduler', definition: api, params });
  }

  protected override calendar(): Calendar {
    return createCalendar();
  }

  /** Submits like a client, retrying after `scheduler-failed`. */
  submit(submissionId: string, task: TaskDefinition): SchedulerAnswer {
    for (let tries = 0; ; tries++) {
      const answer = this.ask('n1/scheduler', { type: 'submit', submissionId, task } as unknown as Message);
      this.passMs(200, 20);
      if (answer?.type !== 'scheduler-failed' || tries > 50) return answer as unknown as SchedulerAnswer;
    }
  }

  manage(request: SchedulerRequest): SchedulerAnswer {
    const answer = this.ask('n1/scheduler', request as unknown as Message) as unknown as SchedulerAnswer;
    this.passMs(500, 20);
    return answer;
  }

  /** Retries for up to ten seconds after `scheduler-failed`. */
  insist(request: SchedulerRequest): SchedulerAnswer {
    for (let tries = 0; ; tries++) {
      const answer = this.manage(request);
      if (answer.type !== 'scheduler-failed' || tries > 20) return answer;
    }
  }

  schedule(id: string): Cursor {
    return this.read(scheduleKey(id))[0]?.value as unknown as Cursor;
  }

  ticks(): readonly Tick[] {
    return this.read(KEYS.ticks).map(({ value }) => value as unknown as Tick);
  }
}

function everyHour(id: string, minute: number): TaskDefinition {
  const policies = { misfire: 'run-once', misfireGraceMs: 5_000, overlap: 'skip' } as const;
  return taskOf(id, { kind: 'cron', expression: `0 ${minute} * * * *`, timeZone: 'UTC', ...policies });
}

test('the last declared definition wins, and a repeated command takes effect only once', () => {
  const cluster = new Cluster();
  const [first, second] = [everyHour('report', 1), everyHour('report', 2)];
  const declared = [first, second, first].map((task) => {
    cluster.submit(declaredId(task === first ? 'a' : 'b'), task);
    return cluster.schedule('report').task;
  });
  expect(declared).toEqual([first, second, first]);
  const commanded = ['one', 'two', 'one'].map((id) => {
    expect(cluster.submit(id, id === 'one' ? second : first)).toMatchObject({ type: 'accepted' });
    return cluster.schedule('report').task;
  });
  expect(commanded).toEqual([second, first, first]);
});

test('a paused schedule has no ticks until it is resumed, even if it is submitted again', () => {
  const cluster = new Cluster();
  const everySecond = taskOf('beat', { ...everyHour('beat', 0).schedule, expression: '* * * * * *' } as never);
  const change = (wanted: ScheduleChange): SchedulerAnswer =>
    cluster.manage({ type: 'change-schedule', taskId: 'beat', change: wanted });
  const known = (): unknown => cluster.manage({ type: 'schedules', limit: 10 });
  expect(change('pause')).toEqual({ type: 'no-schedule', taskId: 'beat' });
  cluster.submit('one', everySecond);
  expect(change('pause')).toMatchObject({ type: 'schedule-changed', isDuplicate: false });
  expect(change('pause')).toMatchObject({ type: 'schedule-changed', isDuplicate: true });
  const changed = { ...everySecond, description: 'changed' };
  cluster.submit('two', changed);
  const ticks = cluster.ticks();
  cluster.passMs(3_000, 20);
  expect(cluster.ticks()).toEqual(ticks);
  expect(known()).toMatchObject({ schedules: [{ task: changed, isPaused: true, nextMs: null, isFromFile: false }] });
  const run = { type: 'run-schedule', taskId: 'beat', submissionId: 'now' } as const;
  expect(cluster.manage(run)).toMatchObject({ type: 'accepted', executionId: 'beat=now' });

  expect(change('resume')).toMatchObject({ type: 'schedule-changed', isDuplicate: false });
  const nowMs = cluster.node.nowUs / 1000;
  cluster.passMs(3_000, 20);
  const since = cluster.ticks().slice(ticks.length);
  expect(since.length).toBeGreaterThan(1);
  expect(since[0]!.nominalMs).toBeGreaterThan(nowMs - 1_000);
  expect(known()).toMatchObject({ schedules: [{ isPaused: false, nextMs: since.at(-1)!.nominalMs + 1_000 }] });
  expect(change('remove')).toMatchObject({ type: 'schedule-changed' });
  expect(known()).toEqual({ type: 'schedules', schedules: [] });
  expect(cluster.manage(run)).toEqual({ type: 'no-schedule', taskId: 'beat' });
});

test.each([false, true])(
  'overlap "replace" cancels the open run and "queue-one" keeps one waiting (dispatcher: %s)',
  (assigns) => {
    const cluster = new Cluster({ assigns });
    cluster.passMs(1_000, 20);
    const of = (id: string, prefix: string): readonly string[] =>
      cluster.read(prefix + id).map((entry) => runIn(entry)?.value.state ?? 'indexed');
    const register = (id: string, overlap: CronSchedule['overlap']): void => {
      const task = taskOf(id, { ...everyHour(id, 0).schedule, expression: '* * * * * *', overlap } as never);
      cluster.write([put(scheduleKey(id), newSchedule(task, cluster.node.nowUs / 1000, 's'))]);
    };
    register('newest', 'replace');
    register('queued', 'queue-one');
    cluster.passMs(6_000, 20);
    // There is no worker. So "newest" keeps each run pending until the next tick, and "queued" keeps its first run
    // forever.
    expect(of('newest', KEYS.openRuns)).toHaveLength(1);
    expect(of('newest', KEYS.doneRuns).length).toBeGreaterThan(3);
    expect(new Set(of('newest', KEYS.doneRuns))).toEqual(new Set(['CANCELLED']));
    expect(of('queued', KEYS.openRuns)).toHaveLength(1);
    expect(of('queued', KEYS.doneRuns)).toEqual([]);
    const [waiting] = cluster.read(`${KEYS.openRuns}queued`);
    cluster.manage({ type: 'cancel', executionId: lastPartOf(waiting!.key) });
    cluster.passMs(2_500, 20);
    expect(of('queued', KEYS.openRuns)).toHaveLength(1);
    expect(of('queued', KEYS.doneRuns)).toEqual(['CANCELLED']);
  },
);

test('backfills a past range alongside future ticks', () => {
  const cluster = new Cluster();
  // The node's clock starts in 1970, and the test needs a past to backfill.
  cluster.node.advance(60_000 * 3_600_000_000);
  cluster.passMs(5_000, 20);
  cluster.submit('one', taskOf('hourly', { ...everyHour('hourly', 0).schedule, overlap: 'allow' } as never));
  const nowMs = Math.floor(cluster.node.nowUs / 1000);
  const backfill = (hours: number, endMs = nowMs): SchedulerAnswer =>
    cluster.insist({ type: 'backfill-schedule', taskId: 'hourly', afterMs: endMs - hours * 3_600_000, endMs });
  expect(backfill(5, nowMs + 86_400_000)).toMatchObject({
    type: 'rejected',
    reason: 'the time range must be in the past',
  });
  expect(backfill(2e9)).toMatchObject({ type: 'rejected', reason: 'the time range must not start before 1970' });
  expect(backfill(50_000)).toMatchObject({ type: 'rejected', reason: expect.stringContaining('more than 10000') });
  expect(backfill(5)).toEqual({ type: 'backfill-begun', taskId: 'hourly', generation: 2, ticks: 5 });
  cluster.passMs(3_000, 20);
  expect(cluster.ticks().map(({ outcome, generation }) => `${outcome} ${generation}`)).toEqual(Array(5).fill('ran 2'));
  expect(cluster.read(KEYS.openRuns)).toHaveLength(5);
  expect(cluster.schedule('hourly')).not.toHaveProperty('backfill');
});

const RETRY_LATER = { type: 'scheduler-failed', error: 'unavailable', mayHaveHappened: false };
const LAST_SECOND = { type: 'backfill-schedule', taskId: 'beat', afterMs: 0, endMs: 1_000 } as const;
const BEAT = taskOf('beat', { ...everyHour('beat', 0).schedule, expression: '* * * * * *' } as never);

test.each<[string, SchedulerRequest]>([
  ['backfill-begun', LAST_SECOND],
  ['schedule-changed', { type: 'change-schedule', taskId: 'beat', change: 'pause' }],
  ['schedule-changed', { type: 'change-schedule', taskId: 'beat', change: 'remove' }],
  ['accepted', { type: 'submit', submissionId: 'three', task: everyHour('beat', 1) }],
])('responds with %s to %j once the planner has applied the previous change', (type, request) => {
  const cluster = new Cluster({ plans: false });
  cluster.submit('one', everyHour('beat', 0));
  cluster.submit('two', BEAT);
  expect(cluster.schedule('beat').replaced).not.toBeNull();
  expect(cluster.insist(request)).toEqual(RETRY_LATER);
  cluster.write([put(scheduleKey('beat'), { ...cluster.schedule('beat'), replaced: null })]);
  expect(cluster.manage(request)).toMatchObject({ type });
});

test('lists schedules in pages', () => {
  const cluster = new Cluster();
  const ids = Array.from({ length: 70 }, (_, n) => `t${String(n).padStart(2, '0')}`);
  for (const id of ids) cluster.write([put(scheduleKey(id), newSchedule(everyHour(id, 1), 0, 's'))]);
  const found: string[] = [];
  for (let after: string | undefined; ;) {
    const page = cluster.manage({ type: 'schedules', limit: 33, ...(after === undefined ? {} : { after }) });
    if (page.type !== 'schedules') throw new Error(page.type);
    found.push(...page.schedules.map(({ task }) => task.id));
    after = page.next;
    if (after === undefined) break;
  }
  expect(found).toEqual(ids);
});

test.each([{}, { dedupeKey: 'k', dedupeForMs: 1_000 }, { dedupeKey: 'k', debounceMs: 1_000 }])(
  'a task to run once is rejected until the schedule with its id is removed: %o',
  (options) => {
    const cluster = new Cluster();
    cluster.submit('one', beat());
    const once = { ...taskOf('beat'), ...options };
    expect(cluster.submit('two', once)).toMatchObject({ reason: expect.stringContaining('a schedule has the id') });
    expect(isEnded(cluster.schedule('beat'))).toBe(false);
    cluster.insist({ type: 'change-schedule', taskId: 'beat', change: 'remove' });
    expect(cluster.submit('two', once)).toMatchObject({ executionId: 'beat=two', isDuplicate: false });
    cluster.submit('three', beat());
    expect(cluster.submit('two', once)).toMatchObject({ type: 'accepted', isDuplicate: true });
  },
);

test.each([
  { first: 'by-hand', type: 'rejected' },
  { first: declaredId('a'), type: 'accepted' },
])('a file may change the function only of a schedule that a file has declared: $type', ({ first, type }) => {
  const cluster = new Cluster();
  cluster.submit(first, beat());
  const other = { ...beat(), executor: { kind: 'shell', command: 'true' } } as const;
  expect(cluster.submit(declaredId('b'), other)).toMatchObject({ type });
});

test('a schedule that a file has declared stays marked as from a file until it is removed', () => {
  const everySecond = taskOf('beat', { ...everyHour('beat', 0).schedule, expression: '* * * * * *' } as never);
  const cluster = new Cluster();
  const known = (): unknown => cluster.manage({ type: 'schedules', limit: 1 });
  cluster.submit('by-hand', everySecond);
  expect(known()).toMatchObject({ schedules: [{ isFromFile: false }] });
  cluster.submit(declaredId('a'), everySecond);
  expect(known()).toMatchObject({ schedules: [{ isFromFile: true, generation: 1 }] });
  expect(cluster.submit(declaredId('a'), everySecond)).toMatchObject({ isDuplicate: true });
  cluster.submit('fixed', { ...everySecond, description: 'fixed' });
  expect(known()).toMatchObject({ schedules: [{ isFromFile: true, generation: 2 }] });
  cluster.manage({ type: 'change-schedule', taskId: 'beat', change: 'remove' });
  cluster.submit('again', everySecond);
  expect(known()).toMatchObject({ schedules: [{ isFromFile: false }] });
});

function beat(rules?: CronSchedule['rules']): TaskDefinition {
  const schedule = { ...(everyHour('beat', 0).schedule as CronSchedule), expression: '* * * * * *' };
  return taskOf('beat', { ...schedule, ...(rules && { rules }) });
}

function startedCluster(options?: { plans: boolean }): Cluster {
  const cluster = new Cluster(options);
  cluster.passMs(1_000, 20);
  return cluster;
}

test('a disabled schedule runs only by hand, and does not catch up when it is enabled', () => {
  const cluster = startedCluster();
  cluster.submit('one', beat({ isDisabled: true }));
  cluster.passMs(3_000, 20);
  expect(cluster.manage({ type: 'run-schedule', taskId: 'beat', submissionId: 'now' })).toMatchObject({
    executionId: 'beat=now',
  });
  expect(cluster.ticks()).toEqual([]);
  const enabledMs = cluster.node.nowUs / 1000;
  cluster.submit('two', beat());
  cluster.passMs(3_000, 20);
  expect(cluster.ticks().length).toBeGreaterThan(1);
  expect(cluster.ticks()[0]!.nominalMs).toBeGreaterThan(enabledMs);
});

test('disabling a schedule discards its overdue ticks', () => {
  const cluster = startedCluster({ plans: false });
  cluster.submit('one', beat());
  cluster.passMs(3_000, 20);
  cluster.submit('two', beat({ isDisabled: true }));
  expect(cluster.schedule('beat')).toMatchObject({ generation: 2 });
  expect(cluster.schedule('beat')).not.toHaveProperty('backfill');
});

test('a schedule that is paused in a backup in the middle of a change has no ticks until it is resumed', () => {
  const cluster = startedCluster();
  const nowMs = Math.floor(cluster.node.nowUs / 1000);
  const changing = nextGeneration(newSchedule(everyHour('beat', 1), nowMs, 'one'), beat(), nowMs, 'two')!;
  cluster.write([put(scheduleKey('beat'), pausedInBackup(changing)!)]);
  cluster.passMs(3_000, 20);
  expect(cluster.ticks()).toEqual([]);
  expect(cluster.insist({ type: 'change-schedule', taskId: 'beat', change: 'resume' })).toMatchObject({
    isDuplicate: false,
  });
  cluster.passMs(2_000, 20);
  expect(cluster.ticks()).not.toEqual([]);
});

test.each(['pause', 'remove', 'retime'] as const)(
  'after a month without a planner, %s leaves only the ticks within the retention period to be recorded',
  (change) => {
    const cluster = new Cluster({ plans: false });
    const schedule = { ...everyHour('beat', 0).schedule, expression: '* * * * * *', misfire: 'skip' };
    cluster.submit('one', taskOf('beat', schedule as CronSchedule));
    const monthAgoMs = cluster.schedule('beat').startMs - 30 * 86_400_000;
    const behind = { ...cluster.schedule('beat'), startMs: monthAgoMs, throughMs: monthAgoMs };
    cluster.write([put(scheduleKey('beat'), behind)]);
    if (change === 'retime') cluster.submit('two', everyHour('beat', 0));
    else cluster.insist({ type: 'change-schedule', taskId: 'beat', change });
    const { throughMs, endMs } = cluster.schedule('beat').replaced!;
    expect(Math.abs(endMs - throughMs - DEFAULT_SCHEDULER_OPTIONS.retentionMs)).toBeLessThan(10_000);
  },
);

test.each([
  { change: 'remove', ticks: 10_001, left: 1 },
  { change: 'remove', ticks: 10_000, left: 10_000 },
  { change: 'pause', ticks: 10_001, left: 10_001 },
] as const)('$change leaves $left of $ticks expired ticks of a backfill', (given) => {
  const cluster = new Cluster({ plans: false });
  const schedule = { ...everyHour('beat', 0).schedule, expression: '* * * * * *' };
  cluster.submit('one', taskOf('beat', schedule as CronSchedule));
  const endMs = Math.floor(cluster.schedule('beat').startMs / 1_000) * 1_000 - 30 * 86_400_000;
  const backfilled = backfilledSchedule(cluster.schedule('beat'), endMs - given.ticks * 1_000, endMs)!;
  cluster.write([put(scheduleKey('beat'), backfilled)]);
  cluster.insist({ type: 'change-schedule', taskId: 'beat', change: given.change });
  expect(Math.ceil((endMs - cluster.schedule('beat').backfill!.throughMs) / 1_000)).toBe(given.left);
});
