import { describe, expect, test } from 'vitest';
import type { ActorSpec } from '../../../runtime/actor/actor.js';
import type { SchedulerRequest } from '../../requests/messages.js';
import type { CronSchedule, TaskDefinition } from '../../model/task.js';
import { taskOf, withHandlers } from '../../single-node.fixture.js';
import { KEYS } from '../../store/keys.js';
import { decodeRun } from '../../store/stored-run.js';
import { PlanningNode } from '../../../service/node/planning-node.fixture.js';

// A node's clock shows about 18 seconds past midnight when its constructor returns.

function report(schedule: Partial<CronSchedule>, description = 'old'): TaskDefinition {
  const defaults = { kind: 'cron', expression: '20 0 0 * * *', timeZone: 'UTC' } as const;
  const policies = { misfire: 'run-once', misfireGraceMs: 500, overlap: 'skip' } as const;
  return { ...taskOf('report', { ...defaults, ...policies, ...schedule }), description, timeoutMs: 60_000 };
}

function submit(node: PlanningNode, task: TaskDefinition): void {
  const answer = node.request({ type: 'submit', submissionId: task.description, task });
  expect(answer).toMatchObject({ type: 'accepted' });
}

/** A node whose planner does not plan while `outage.isOn`. */
function nodeWith(outage: { readonly isOn: boolean }, { assigns } = { assigns: true }): PlanningNode {
  const stall = (spec: ActorSpec): ActorSpec =>
    withHandlers(spec, (handle, context, message) => {
      if (outage.isOn && message.type === 'plan-now') context.setTimer('plan', 50, message);
      else handle(context);
    });
  return new PlanningNode({ assigns }, (spec) => (spec.name === 'planner' ? stall(spec) : spec));
}

describe.each(['the planner', 'the change'])('ticks missed during a deploy, when %s comes first', (first) => {
  const THRICE = '20-22 0 0 * * *';
  const LATER = { expression: '0 0 5 * * *' };

  test.each<[string, Partial<CronSchedule>, Partial<CronSchedule>, number[]]>([
    ['the same times', {}, {}, [20]],
    ['the same times, run-once', { expression: THRICE }, {}, [22]],
    ['the same times, run-all', { expression: THRICE, misfire: 'run-all' }, {}, [20, 21, 22]],
    ['the same times, skip', { misfire: 'skip' }, {}, []],
    ['different times, run-once', { expression: THRICE }, LATER, [22]],
    ['different times, run-all', { expression: THRICE, misfire: 'run-all' }, LATER, [20, 21, 22]],
    ['different times, skip', { misfire: 'skip' }, LATER, []],
    ['different times, outside the window', { misfireWindowMs: 1_000 }, LATER, []],
    ['another time zone', {}, { timeZone: 'Europe/Berlin' }, [20]],
  ])('follow the misfire policy: %s', (_case, before, changes, seconds) => {
    const outage = { isOn: true };
    const node = nodeWith(outage);
    submit(node, report(before));
    node.passMs(6_000, 50);
    outage.isOn = first === 'the change';
    node.passMs(200, 20);
    submit(node, report({ ...before, ...changes }, 'new'));
    outage.isOn = false;
    node.work(11_000, 2_000);
    const ran = node.ticks.filter(({ outcome }) => outcome === 'ran');
    expect(ran.map(({ nominalMs }) => nominalMs / 1_000)).toEqual(seconds);
    expect(node.completed).toHaveLength(seconds.length);
    expect(node.node.types().filter((type) => ['tick-unaccounted', 'tick-unknown'].includes(type))).toEqual([]);
  });
});

test('a change that keeps the times catches up a missed tick in a cluster without a dispatcher', () => {
  const outage = { isOn: true };
  const node = nodeWith(outage, { assigns: false });
  submit(node, report({}));
  node.passMs(6_000, 50);
  submit(node, report({}, 'new'));
  outage.isOn = false;
  node.work(2_000, 0);
  expect(node.completed).toHaveLength(1);
});

describe.each<[string, SchedulerRequest]>([
  ['removed', { type: 'change-schedule', taskId: 'report', change: 'remove' }],
  ['paused', { type: 'change-schedule', taskId: 'report', change: 'pause' }],
])('a schedule that is %s', (_how, request) => {
  test('does not start a tick that was waiting out its jitter', () => {
    const node = new PlanningNode();
    submit(node, report({ jitterMs: 15_000 }));
    node.work(2_200, 0);
    node.request(request);
    node.work(16_000, 0);
    expect(node.completed).toEqual([]);
    expect(node.ticks).toMatchObject([{ outcome: 'superseded' }]);
  });

  test.each([false, true])(
    'cancels runs that wait for a slot and keeps the running one (dispatcher: %s)',
    (assigns) => {
      const node = new PlanningNode({ slots: 1, assigns });
      submit(node, report({ expression: '20-22 0 0 * * *', overlap: 'allow' }));
      node.passMs(5_000, 25);
      node.request(request);
      node.passMs(100);
      node.work(2_000, 0);
      const states = node.read(KEYS.doneRuns).map((entry) => decodeRun(entry)?.value.state);
      expect(states).toEqual(['SUCCEEDED', 'CANCELLED', 'CANCELLED']);
    },
  );
});

test('a pause keeps the waiting runs of a backfill, and a removal cancels them all', () => {
  const node = new PlanningNode({ slots: 0 });
  node.passMs(150_000, 1_000);
  submit(node, report({ expression: '* 0-1 0 * * *', overlap: 'allow' }));
  node.request({ type: 'backfill-schedule', taskId: 'report', afterMs: 0, endMs: 110_000 });
  node.passMs(6_000, 50);
  node.request({ type: 'change-schedule', taskId: 'report', change: 'pause' });
  node.passMs(500, 25);
  expect(node.read(KEYS.openRuns)).toHaveLength(110);
  node.request({ type: 'change-schedule', taskId: 'report', change: 'remove' });
  node.passMs(500, 5);
  expect(node.read(KEYS.openRuns)).toEqual([]);
});

test('a tick that waits out its jitter runs the definition that is current by then', () => {
  const node = new PlanningNode();
  submit(node, report({ jitterMs: 15_000 }));
  node.work(2_200, 0);
  submit(node, report({ jitterMs: 15_000 }, 'new'));
  node.work(16_000, 0);
  const runs = node.read(KEYS.doneRuns).map((entry) => decodeRun(entry)?.value);
  expect(runs).toMatchObject([{ state: 'SUCCEEDED', task: { description: 'new' } }]);
});

test.each<Partial<CronSchedule>>([
  { expression: '*/2 * * * * *', jitterMs: 8_000, overlap: 'skip' },
  { expression: '* * * * * *', jitterMs: 1_000, overlap: 'queue-one', misfire: 'skip' },
  { expression: '0,1,5 * * * * * | 30,31,35 * * * * *', jitterMs: 60_000, overlap: 'replace' },
  { expression: '@every 3s', jitterMs: 86_400_000, overlap: 'cancel-running' },
])('a short task loses no ticks to jitter: %j', (schedule) => {
  const node = new PlanningNode();
  submit(node, report(schedule));
  node.work(20_000, 0);
  expect(new Set(node.ticks.map(({ outcome }) => outcome))).toEqual(new Set(['ran']));
  expect(node.completed.length).toBeGreaterThanOrEqual(Math.max(2, node.ticks.length - 1));
});

test('jitter does not move a run past the end of its schedule', () => {
  const node = new PlanningNode();
  submit(node, report({ jitterMs: 86_400_000, rules: { endMs: 22_000 } }));
  node.work(4_500, 0);
  expect(node.completed).toHaveLength(1);
});
