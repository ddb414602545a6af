import { expect, test } from 'vitest';
import { setup, violationOf } from '../observations.fixture.js';
import { schedulesKeepUp, ticksGoOn } from '../progress.js';
import { onceSpread } from './lost-schedules.js';

const taskId = 'every-second';
const seenBy = (node: string) => [node, 0, 'schedule-changed', { taskId, throughMs: 0, revision: 1 }];

test.each([ticksGoOn, schedulesKeepUp])('%o excuses a schedule only if no healed member has seen it', (check) => {
  const accepted = [
    ['n1', 0, 'cluster-time', { clusterMs: 0 }],
    ['lost', 0, 'task-accepted', { taskId, executionId: '' }],
    seenBy('lost'),
  ];
  const monitor = onceSpread(check)(setup);
  expect(violationOf(monitor, accepted)).toBeUndefined();
  expect(monitor.exemptionCounts()).toEqual({ 'schedule out of reach': { checked: 0, excused: 1 } });
  expect(violationOf(onceSpread(check)(setup), [...accepted, seenBy('n2')])).toContain(taskId);
  expect(violationOf(check(setup), accepted)).toContain(taskId);
});
