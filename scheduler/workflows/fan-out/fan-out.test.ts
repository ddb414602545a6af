import { expect, test } from 'vitest';
import { inNamespace, namespaceOf } from '../../model/namespaces/names.js';
import { CANCELLED, done, DrivenRun, failed, flowOf } from '../../../service/node/driven-run.fixture.js';
import { nextDeadlineMsOf } from '../progress.js';
import { stepsToRetry } from '../retry.js';
import { openRunsOf } from '../../model/workflow/steps.js';

test('all shards run even if one fails, and a retry runs only the failed shard', () => {
  const flow = flowOf('shards: { count: 3, atOnce: 2 }, RUN');
  const driven = new DrivenRun(flow);
  expect(driven.open.get('shard+2')).toMatchObject({
    shard: { index: 1, count: 3 },
    task: { route: { shard: 'flow:1' } },
  });
  expect(driven.finish((name) => (name === 'shard+1' ? failed() : done(1)))).toEqual([
    ['shard+1', 'shard+2'],
    ['shard+3'],
  ]);
  expect(driven.reason).toBe('step shard: shard 0: exit code 3');
  const again = new DrivenRun(flow, { steps: stepsToRetry(flow, driven.run.steps!) });
  expect(again.finish(() => done(2))).toEqual([['shard+1']]);
  expect(again.run.steps?.[0]?.result).toEqual([2, 1, 1]);
});

test('steps and compensations inherit the route and the namespace', () => {
  const flow = flowOf(`route: { labels: [eu], queue: slow, shard: users }, steps: [
    { id: a, shards: 1, route: { labels: [gpu] }, steps: [{ id: b, route: { queue: fast }, RUN, UNDO }] },
    { id: c, RUN }]`);
  const driven = new DrivenRun(inNamespace(flow, 'acme'));
  const step = driven.open.get('a+1+b')!;
  expect(driven.open.get('c')?.task.route).toEqual(flow.route);
  driven.move({ 'a+1+b': done(), c: failed() });
  for (const { task } of [step, driven.open.get('a+1+b+undo')!]) {
    expect([namespaceOf(task.id), task.route]).toEqual([
      'acme',
      { labels: ['eu', 'gpu'], queue: 'fast', shard: 'users:0' },
    ]);
  }
});

function withWorkers(driven: DrivenRun, nowMs: number, ...workers: readonly string[]): readonly string[] {
  Object.assign(driven, { nowMs, workers }).move();
  return openRunsOf('flow=1', driven.run.steps!, 'stopping');
}

test('a broadcast waits for the first worker, runs on the workers alive at that time, and skips one that stays away', () => {
  const driven = new DrivenRun(flowOf('broadcast: { grace: 5s }, RUN'));
  withWorkers(driven, 1_000);
  withWorkers(driven, 2_000, 'n1', 'n2');
  withWorkers(driven, 3_000, 'n1', 'n3');
  expect([...driven.open.values()].map(({ task }) => task.route)).toEqual([{ node: 'n1' }, { node: 'n2' }]);
  expect(nextDeadlineMsOf(driven.run)).toBe(8_000);
  withWorkers(driven, 7_000, 'n1', 'n2');
  expect(withWorkers(driven, 9_000, 'n1')).toEqual([]);
  expect(withWorkers(driven, 14_000, 'n1')).toEqual(['flow=1+worker+2']);
  driven.move({ 'worker+1': done(1), 'worker+2': CANCELLED });
  expect([driven.run.state, driven.run.steps?.[0]?.result]).toEqual(['SUCCEEDED', { n1: 1 }]);
});

test('a broadcast fails if no worker completed it', () => {
  const driven = new DrivenRun(flowOf('broadcast: { grace: 0s, atOnce: 1 }, steps: [{ id: a, RUN }]'));
  withWorkers(driven, 1_000, 'n1', 'n2');
  expect(withWorkers(driven, 2_000)).toEqual(['flow=1+worker+1+a']);
  driven.move({ 'worker+1+a': CANCELLED });
  expect(driven.reason).toBe('step worker: all its workers have left');
});

test('a step that failed on a worker fails the broadcast, even if that worker then leaves', () => {
  const steps = '[{ id: deploy, RUN }, { id: clean, after: deploy, when: always, RUN }]';
  const driven = new DrivenRun(flowOf(`broadcast: { grace: 0s }, steps: ${steps}`));
  withWorkers(driven, 1_000, 'n1', 'n2');
  driven.move({ 'worker+1+deploy': done(), 'worker+2+deploy': failed() });
  expect(withWorkers(driven, 2_000, 'n1')).toEqual(['flow=1+worker+2+clean']);
  driven.move({ 'worker+1+clean': done(), 'worker+2+clean': CANCELLED });
  expect([driven.run.state, driven.reason]).toEqual(['FAILED', 'step worker: worker n2: step deploy: exit code 3']);
});
