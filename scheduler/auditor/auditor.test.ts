import { expect, it } from 'vitest';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import type { Calendar } from '../../runtime/ports.js';
import type { TaskDefinition } from '../definitions/task.js';
import { LonelyNode, taskOf } from '../lonely-node.fixture.js';
import { DEFAULT_SCHEDULER_OPTIONS } from '../options.js';
import { scheduleKey, tickKey } from '../store/keys.js';
import { put } from '../store/operations.js';
import { newSchedule, nextGeneration } from '../store/schedule.js';
import { auditor } from './auditor.js';

const TASK: TaskDefinition = taskOf('report', {
  kind: 'cron',
  expression: '* * * * * *',
  timeZone: 'UTC',
  misfire: 'skip',
  misfireGraceMs: 2_000,
  overlap: 'allow',
});

class AuditedNode extends LonelyNode {
  constructor() {
    super(raftCoordinator, { name: 'auditor', definition: auditor, params: { ...DEFAULT_SCHEDULER_OPTIONS } });
  }
  protected override calendar(): Calendar {
    return createCalendar();
  }
  /** Once the grace has passed. */
  unaccounted(): readonly unknown[] {
    this.passMs(DEFAULT_SCHEDULER_OPTIONS.auditGraceMs + 2 * DEFAULT_SCHEDULER_OPTIONS.auditEveryMs, 100);
    return this.node.observed.map(({ observation }) => observation).filter(({ type }) => type === 'tick-unaccounted');
  }
}

/** The second generation began here at 1,500 ms, and is displaced by the third of a replica on which it began at 2,500. */
function unaccountedWith(ticksOfFirstMs: readonly number[]): readonly unknown[] {
  const member = new AuditedNode();
  const second = { ...nextGeneration(newSchedule(TASK, 1_500, 'a'), TASK, 1_500, 'b')!, replaced: null };
  member.write([put(scheduleKey(TASK.id), second)]);
  member.passMs(100);
  const third = { ...nextGeneration(second, TASK, 2_500, 'c')!, replaced: null };
  const tick = {
    taskId: TASK.id,
    generation: 1,
    outcome: 'superseded',
    executionId: '',
    plannerToken: 1,
    recordedMs: 0,
  };
  const ticks = ticksOfFirstMs.map((nominalMs) => put(tickKey(TASK.id, nominalMs, 1), { ...tick, nominalMs }));
  member.write([put(scheduleKey(TASK.id), third), ...ticks]);
  return member.unaccounted();
}

it('a tick that a change has passed over without an outcome is told', () => {
  expect(unaccountedWith([])).toMatchObject([{ generation: 2, nominalMs: 2_000 }]);
});

it('a tick is not missed where a replica that made the same change later has given it its outcome', () => {
  expect(unaccountedWith([2_000])).toEqual([]);
});

it('the past of a schedule is not audited by a clock that is far behind the one that has planned it', () => {
  const member = new AuditedNode();
  member.write([put(scheduleKey(TASK.id), { ...newSchedule(TASK, 0, 'a'), throughMs: 600_000 })]);
  expect(member.unaccounted()).toEqual([]);
});
