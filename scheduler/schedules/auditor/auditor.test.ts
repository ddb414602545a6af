import { expect, it } from 'vitest';
import type { Operation } from '../../../protocols/coordinator/index.js';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import { createCalendar } from '../../../runtime/node/calendar.js';
import type { Calendar } from '../../../runtime/ports.js';
import type { TaskDefinition } from '../../model/task.js';
import { SingleNode, taskOf, withHandlers } from '../../single-node.fixture.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../../options.js';
import { scheduleKey, tickKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { backfilledSchedule, endedSchedule, newSchedule, nextGeneration } from '../../store/schedule.js';
import { auditor } from './auditor.js';

const TASK: TaskDefinition = taskOf('report', {
  kind: 'cron',
  expression: '* * * * * *',
  timeZone: 'UTC',
  misfire: 'skip',
  misfireGraceMs: 2_000,
  overlap: 'allow',
});

class AuditedNode extends SingleNode {
  constructor(retentionMs = DEFAULT_SCHEDULER_OPTIONS.retentionMs, isDeaf = (): boolean => false) {
    const spec = { name: 'auditor', definition: auditor, params: { ...DEFAULT_SCHEDULER_OPTIONS, retentionMs } };
    super(
      raftCoordinator,
      withHandlers(spec, (handle, context, { type }) => {
        if (type !== 'watch-events' || !isDeaf()) handle(context);
      }),
    );
  }
  protected override calendar(): Calendar {
    return createCalendar();
  }
  /** The ticks reported missing after the grace period. */
  unaccounted(): readonly unknown[] {
    this.passMs(DEFAULT_SCHEDULER_OPTIONS.auditGraceMs + 2 * DEFAULT_SCHEDULER_OPTIONS.auditEveryMs, 100);
    return this.observations('tick-unaccounted');
  }
  observations(wanted: string): readonly unknown[] {
    return this.node.observed.map(({ observation }) => observation).filter(({ type }) => type === wanted);
  }
  moveCursor(throughMs: number): void {
    this.write([put(scheduleKey(TASK.id), { ...newSchedule(TASK, 0, 'a'), throughMs })]);
    this.passMs(100);
  }
}

function putTick(nominalMs: number, generation = 1): Operation {
  const tick = { taskId: TASK.id, generation, outcome: 'superseded', executionId: '', plannerToken: 1 };
  return put(tickKey(TASK.id, nominalMs, generation), { ...tick, recordedMs: 0, nominalMs });
}

/**
 * Merges two gossip replicas and returns the ticks reported as missing. Both replicas applied the same schedule change:
 * the local one at 1,500 ms, the remote one at 2,500 ms. The remote replica then changed the schedule again, and its
 * copy wins.
 */
function unaccountedWith(ticks: readonly Operation[]): readonly unknown[] {
  const member = new AuditedNode();
  const second = { ...nextGeneration(newSchedule(TASK, 1_500, 'a'), TASK, 1_500, 'b')!, replaced: null };
  member.write([put(scheduleKey(TASK.id), second)]);
  member.passMs(100);
  const retimed = { ...TASK, schedule: { ...TASK.schedule, timeZone: 'Europe/Berlin' } };
  const third = { ...nextGeneration(second, retimed, 2_500, 'c')!, replaced: null };
  member.write([put(scheduleKey(TASK.id), third), ...ticks]);
  return member.unaccounted();
}

it('reports a tick that a schedule change skipped without recording an outcome', () => {
  expect(unaccountedWith([])).toMatchObject([{ generation: 2, nominalMs: 2_000 }]);
});

it('does not report a tick that was recorded by a replica that applied the same change later', () => {
  expect(unaccountedWith([putTick(2_000)])).toEqual([]);
});

it('does not report a tick that was recorded in a later generation', () => {
  expect(unaccountedWith([putTick(2_000, 4)])).toEqual([]);
});

it('reports every change that it missed, however many there are', () => {
  let isDeaf = false;
  const member = new AuditedNode(undefined, () => isDeaf);
  member.write([putTick(0)]);
  member.passMs(100);
  isDeaf = true;
  member.write(Array.from({ length: 2_100 }, (_, n) => putTick(1_000 * (n + 1))));
  member.passMs(65_000, 500);
  expect(member.observations('tick-recorded').length).toBe(2_101);
});

it("does not audit a schedule's history when the local clock is far behind the planner's", () => {
  const member = new AuditedNode();
  member.write([put(scheduleKey(TASK.id), { ...newSchedule(TASK, 0, 'a'), throughMs: 600_000 })]);
  expect(member.unaccounted()).toEqual([]);
});

it('reports the audit of an idle schedule again when a tick goes missing and when it appears', () => {
  const member = new AuditedNode();
  member.moveCursor(1_000);
  member.unaccounted();
  member.write([putTick(1_000)]);
  member.unaccounted();
  expect(member.observations('ticks-audited')).toMatchObject([0, 1, 0].map((unaccounted) => ({ unaccounted })));
});

it.each([
  ['all ticks if it has seen every change', false, [1_000, 2_000, 3_000, 4_000]],
  ['only ticks that cannot have been pruned if it missed a change', true, [3_000, 4_000]],
])('the auditor expects %s', (_name, missesOne, nominalsMs) => {
  let isDeaf = false;
  const member = new AuditedNode(4_000, () => isDeaf);
  member.moveCursor(0);
  isDeaf = missesOne;
  member.moveCursor(500);
  isDeaf = false;
  member.moveCursor(4_000);
  expect(member.unaccounted()).toMatchObject(nominalsMs.map((nominalMs) => ({ nominalMs })));
});

it.each([
  { skippedBy: 'the removal', missing: 2 },
  { skippedBy: "another replica's removal", missing: 2 },
  { skippedBy: 'the planner', missing: 5 },
])('reports $missing missing ticks if $skippedBy skips 2 recent and 3 old ticks of a backfill', (given) => {
  const member = new AuditedNode(14_000);
  const backfilled = backfilledSchedule(newSchedule(TASK, 10_000, 'a'), 0, 5_000)!;
  const removed = { ...endedSchedule(backfilled, 10_000)!, replaced: null };
  const earlier = { ...endedSchedule(backfilled, 10_001)!, replaced: null };
  const before = { 'the removal': backfilled, "another replica's removal": earlier }[given.skippedBy] ?? removed;
  member.write([put(scheduleKey(TASK.id), before)]);
  member.passMs(100);
  member.write([put(scheduleKey(TASK.id), { ...removed, backfill: { ...removed.backfill, throughMs: 5_000 } })]);
  expect(member.unaccounted()).toHaveLength(given.missing);
});
