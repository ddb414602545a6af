import { expect, test } from 'vitest';
import type { ActorSpec } from '../../../runtime/actor/actor.js';
import type { CronSchedule, TaskDefinition } from '../../model/task.js';
import { taskOf, withHandlers } from '../../single-node.fixture.js';
import { KEYS, scheduleKey } from '../../store/keys.js';
import { put } from '../../store/operations.js';
import { newSchedule } from '../../store/schedule.js';
import { PlanningNode } from '../../../service/node/planning-node.fixture.js';
import type { PlannerState } from './state.js';

function cron(id: string, expression: string, overlap: CronSchedule['overlap'] = 'skip'): TaskDefinition {
  const schedule = {
    kind: 'cron',
    expression,
    timeZone: 'UTC',
    misfire: 'skip',
    misfireGraceMs: 5_000,
    overlap,
  } as const;
  return { ...taskOf(id, schedule), timeoutMs: 60_000 };
}

/** Makes the planner believe that it has the maximum number of transactions in flight while `crowd.isThere` is true. */
function crowded(crowd: { readonly isThere: boolean }): (spec: ActorSpec) => ActorSpec {
  return (spec) => {
    const { on } = spec.definition;
    const planNow: (typeof on)[string] = (context, state, message) => {
      const full = { ...(state as PlannerState).store, pending: { size: Infinity } };
      const seen = new Proxy(state as object, {
        get: (own, name) => (name === 'store' ? full : (Reflect.get(own, name) as unknown)),
      });
      on['plan-now']?.(context, crowd.isThere ? seen : state, message);
    };
    return spec.name === 'planner'
      ? { ...spec, definition: { ...spec.definition, on: { ...on, 'plan-now': planNow } } }
      : spec;
  };
}

test.each([
  ['* * * * * *', 'skip', 300],
  ['*/2 * * * * *', 'queue-one', 2_500],
] as const)('a backfill makes progress although a tick is always due: %s, %s', (expression, overlap, takesMs) => {
  const node = new PlanningNode();
  node.request({ type: 'submit', submissionId: '1', task: cron('a', expression, overlap) });
  node.work(3_000, takesMs);
  const response = node.request({ type: 'backfill-schedule', taskId: 'a', afterMs: 0, endMs: 6_000 });
  node.work(30_000, takesMs);
  const ran = node.ticks.filter(({ outcome }) => outcome === 'ran');
  expect(response).toMatchObject({ ticks: ran.filter(({ generation }) => generation === 2).length });
  expect(ran.filter(({ generation }) => generation === 3).length).toBeGreaterThan(3);
});

test('schedules that are all due in the same second are planned in batches', () => {
  const node = new PlanningNode({ slots: 0, auditRecordsMax: 10 });
  const tasks = Array.from({ length: 2_000 }, (_, n) => cron(`s${n}`, '30 0 * * * *'));
  node.write(tasks.map((task) => put(scheduleKey(task.id), newSchedule(task, 20_000, 's'))));
  node.passMs(29_900 - node.node.nowUs / 1_000, 20);
  node.passMs(500);
  expect(node.ticks.map(({ outcome }) => outcome)).toEqual(tasks.map(() => 'ran'));
  const together = new Map<number, number>();
  for (const { recordedMs } of node.ticks) together.set(recordedMs, (together.get(recordedMs) ?? 0) + 1);
  expect(Math.max(...together.values())).toBeLessThanOrEqual(512);
});

test('with misfire run-all, ticks that were delayed behind other schedules all run', () => {
  const crowd = { isThere: true };
  const node = new PlanningNode({}, crowded(crowd));
  const task = cron('a', '*/2 * * * * *');
  const schedule = { ...(task.schedule as CronSchedule), misfire: 'run-all', misfireGraceMs: 500 } as const;
  node.request({ type: 'submit', submissionId: '1', task: { ...task, schedule } });
  node.work(11_000, 100);
  crowd.isThere = false;
  node.work(6_000, 100);
  expect(node.ticks.slice(0, 5).map(({ outcome }) => outcome)).toEqual(['ran', 'ran', 'ran', 'ran', 'ran']);
});

test('a removed schedule is eventually deleted from the store, and a paused one is kept', () => {
  const node = new PlanningNode({ retentionMs: 5_000, dedupeKeyMs: 10_000, pruneEveryMs: 1_000 });
  for (const [taskId, change] of [
    ['gone', 'remove'],
    ['resting', 'pause'],
  ] as const) {
    node.request({ type: 'submit', submissionId: '1', task: cron(taskId, '0 0 * * *') });
    node.request({ type: 'change-schedule', taskId, change });
  }
  node.passMs(8_000, 50);
  expect(node.read(KEYS.schedules)).toHaveLength(2);
  node.passMs(5_000, 50);
  expect(node.read(KEYS.schedules).map(({ key }) => key)).toEqual([scheduleKey('resting')]);
});

test('catches up on a backlog of ticks without waiting for the watch to show each plan', () => {
  const deaf = (spec: ActorSpec): ActorSpec => {
    const { on } = spec.definition;
    let isDeaf = false;
    const hearing: (typeof on)[string] = (context, state, message) => {
      if (!isDeaf) on['watch-events']?.(context, state, message);
      isDeaf ||= JSON.stringify(message).includes(scheduleKey('late'));
    };
    return spec.name === 'planner'
      ? { ...spec, definition: { ...spec.definition, on: { ...on, 'watch-events': hearing } } }
      : spec;
  };
  const node = new PlanningNode({}, deaf);
  node.passMs(400_000, 1_000);
  node.write([put(scheduleKey('late'), newSchedule(cron('late', '* * * * * *'), 0, 's'))]);
  node.passMs(100);
  expect(node.ticks.length).toBeGreaterThan(400);
});

test('a new planner records the ticks that became due before it was elected', () => {
  const armed = new Set<string>();
  const faultPoint = { value: (name: string) => armed.delete(name) };
  const node = new PlanningNode({}, (actor) =>
    actor.name === 'planner'
      ? withHandlers(actor, (handle, context) => handle(Object.create(context, { faultPoint })))
      : actor,
  );
  node.request({ type: 'submit', submissionId: '1', task: cron('a', '* * * * * *') });
  node.passMs(2_000, 20);
  armed.add('planner.resign-early');
  node.node.advance(20_000_000);
  node.passMs(5_000, 20);
  expect(node.node.types().filter((type) => type === 'planner-active')).toHaveLength(2);
  expect(node.ticks.length).toBeGreaterThanOrEqual(26);
});
