import { expect, test } from 'vitest';
import { randomStream } from '../../runtime/random.js';
import { attemptFailed, cancelled, claimed } from '../model/run/run.js';
import { CANCELLED, done, DrivenRun, failed, flowOf } from '../../service/node/driven-run.fixture.js';
import { eventsOnEnd } from '../store/workflow-events.js';
import { nextDeadlineMsOf } from './progress.js';
import { stepsToRetry } from './retry.js';
import { openRunsOf } from '../model/workflow/steps.js';
import { findForgottenStep, stepsToUndo } from './compensation.js';

const SHOPS = `steps: [
  { id: list, RUN },
  { id: shop, after: list, forEach: list, timeout: 10s, steps: [{ id: get, RUN }, { id: put, after: get, RUN }] },
  { id: last, after: shop, when: always, RUN }]`;

function shops(): DrivenRun {
  const driven = new DrivenRun(flowOf(SHOPS));
  driven.move({ list: done(['Wien', 'Graz']) });
  return driven;
}

test("each element runs its steps independently and receives the workflow's inputs", () => {
  const driven = shops();
  expect(driven.move({ 'shop+2+get': done(2) })).toEqual(['shop+1+get', 'shop+2+put']);
  expect(driven.open.get('shop+2+put')).toMatchObject({
    element: 'Graz',
    stepsBefore: { list: done(['Wien', 'Graz']), shop: done('Graz'), get: done(2) },
  });
  driven.move({ 'shop+1+get': done(1), 'shop+2+put': done(20) });
  driven.move({ 'shop+1+put': done(10) });
  expect(driven.open.get('last')?.stepsBefore).toEqual({
    shop: done([
      { get: 1, put: 10 },
      { get: 2, put: 20 },
    ]),
  });
});

test('a cancelled run lists all its open nested steps', () => {
  expect(eventsOnEnd(cancelled(shops().run, 2_000, 'by hand'))).toMatchObject([
    { value: { open: ['flow=1+shop+1+get', 'flow=1+shop+2+get'] } },
  ]);
});

test('at its deadline a sub-workflow starts no more steps, and fails once its steps have stopped', () => {
  const driven = shops();
  expect(nextDeadlineMsOf(driven.run)).toBe(11_000);
  driven.nowMs = 11_000;
  expect(driven.move({ 'shop+1+get': done() })).toEqual(['shop+2+get']);
  expect(openRunsOf('flow=1', driven.run.steps!, 'stopping')).toEqual(['flow=1+shop+2+get']);
  expect(nextDeadlineMsOf(driven.run)).toBeGreaterThan(11_000);
  expect(driven.move({ 'shop+2+get': CANCELLED })).toEqual(['last']);
  driven.finish();
  expect(driven.reason).toBe('step shop: element 1: took longer than 10000 ms; its steps were cancelled');
});

test('an attempt is limited by the earliest enclosing deadline and is not retried after it', () => {
  const { open } = new DrivenRun(flowOf('timeout: 5s, steps: [{ id: a, timeout: 1h, steps: [{ id: b, RUN }] }]'));
  const running = claimed(open.get('a+b')!, { worker: 'n1', session: 's', leaseId: '', claimedMs: 4_000 });
  expect(running.task.timeoutMs).toBe(2_000);
  const states = [4_100, 5_900].map((atMs) => attemptFailed(running, 'failed', atMs, '', randomStream('test')).state);
  expect(states).toEqual(['PENDING', 'FAILED']);
});

test('a retry resumes from the failed step at any depth, unless the list has changed', () => {
  const driven = shops();
  driven.finish((name) => (name === 'shop+2+put' ? failed() : done(name)));
  expect(driven.reason).toBe('step shop: element 2: step put: exit code 3');
  const { task, steps = [] } = driven.run;
  const again = new DrivenRun(task, { steps: stepsToRetry(task, steps) });
  expect(again.open.get('shop+2+put')?.stepsBefore?.get).toEqual(done('shop+2+get'));
  expect(again.finish()).toEqual([['shop+2+put'], ['last']]);
  const updated = flowOf(SHOPS.replace('forEach: list', 'forEach: [Linz]'));
  expect(new DrivenRun(updated, { steps: stepsToRetry(updated, steps, task) }).move()).toEqual(['shop+1+get']);
});

const TRIP = `steps: [
  { id: open, RUN, UNDO },
  { id: leg, after: open, forEach: { of: [out, back], atOnce: 1 },
    steps: [{ id: seat, RUN, UNDO }, { id: meal, after: seat, RUN, UNDO }] },
  { id: pay, after: leg, RUN }]`;

function trip(...failing: readonly string[]) {
  const driven = new DrivenRun(flowOf(TRIP));
  const names = driven.finish((name) => (failing.includes(name) ? failed() : done())).map(String);
  return { run: driven.run, undone: names.filter((name) => name.endsWith('+undo')).map((name) => name.slice(0, -5)) };
}

test('completed sub-workflows are compensated in reverse order, and a retry runs them again', () => {
  const { run, undone } = trip('pay');
  expect(undone).toEqual(['leg+2+meal', 'leg+2+seat', 'leg+1+meal', 'leg+1+seat', 'open']);
  expect(run.undo?.state).toBe('UNDONE');
  expect(new DrivenRun(run.task, { steps: stepsToRetry(run.task, run.steps!) }).finish()).toHaveLength(6);
  expect(trip('leg+1+meal').undone).toEqual(['leg+1+seat', 'open']);
});

test('a failed compensation blocks earlier ones, also in enclosing workflows, until a retry', () => {
  const { run, undone } = trip('pay', 'leg+2+meal+undo');
  expect(undone).toEqual(['leg+2+meal', 'leg+1+meal', 'leg+1+seat']);
  expect(run.undo?.state).toBe('UNDO_FAILED');
  expect(findForgottenStep(run, run.task)).toBeUndefined();
  expect(findForgottenStep(run, flowOf(TRIP.replace('seat, RUN, UNDO', 'seat, RUN')))).toBe('leg+2+seat');
  expect(findForgottenStep(run, flowOf(TRIP.replace('back', 'onward')))).toBe('leg+2+seat');
  const again = new DrivenRun(run.task, { steps: stepsToUndo(run.steps!), undo: { ...run.undo!, state: 'UNDOING' } });
  expect(again.open.get('leg+2+meal+undo')?.element).toBe('back');
  expect(again.finish()).toEqual([['leg+2+meal+undo'], ['leg+2+seat+undo'], ['open+undo']]);
  expect(again.run.undo?.state).toBe('UNDONE');
});

const wide = (count: number, fields: string): string =>
  `steps: [${Array.from({ length: count }, (_, n) => `{ id: s${n}, ${fields} }`).join()}]`;

test("steps wait for space if the run's record cannot hold them all", () => {
  const driven = new DrivenRun(flowOf(`shards: 60, ${wide(20, 'RUN')}`));
  expect(driven.finish().flat()).toHaveLength(1_200);
  expect(driven.run.state).toBe('SUCCEEDED');
});

test('a saga that outgrows its record fails and still compensates every completed step', () => {
  const driven = new DrivenRun(flowOf(`shards: 60, ${wide(20, 'RUN, UNDO')}`));
  const names = driven.finish(() => done('x'.repeat(500))).flat();
  expect(driven.reason).toMatch(/more steps and elements than one run can hold.*were compensated/);
  expect(names.filter((name) => name.endsWith('+undo'))).toHaveLength(names.length / 2);
});

test('a thousand long failure reasons do not overflow the record', () => {
  const driven = new DrivenRun(flowOf('shards: 1000, RUN'));
  expect(driven.finish(() => failed(`x${'😀'.repeat(249)}`)).flat()).toHaveLength(1_000);
  expect(driven.run.state).toBe('FAILED');
});

test('a retry whose updated definition outgrows the record starts no steps', () => {
  const driven = new DrivenRun(flowOf(`shards: 50, ${wide(1, 'RUN')}`));
  driven.finish(() => failed());
  const updated = flowOf(`shards: 50, ${wide(50, 'RUN')}`);
  const again = new DrivenRun(updated, { steps: stepsToRetry(updated, driven.run.steps!, driven.run.task) });
  expect([again.open.size, again.reason]).toEqual([0, expect.stringContaining('than one run can hold')]);
});
