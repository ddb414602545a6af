import { expect, test } from 'vitest';
import type { Plain } from '../../../runtime/schema/data.js';
import { randomStream } from '../../../runtime/random.js';
import { OutputTail } from '../../../service/executors/shell/output-tail.js';
import { DEFAULT_RETRY, type Step } from '../../model/task.js';
import { taskOf } from '../../single-node.fixture.js';
import { cancelled, newRun } from '../../model/run/run.js';
import type { RunRecord } from '../../model/run/records.js';
import { eventsOnEnd } from '../../store/workflow-events.js';
import { startWorkflowRun, moveRun } from '../progress.js';
import type { StepEnd } from '../../model/workflow/steps.js';

const random = randomStream('test');
const { retry, timeoutMs, leaseMs, simulate } = taskOf('any');
const work = { executor: { kind: 'shell', command: 'true' }, retry, timeoutMs, leaseMs, simulate } as const;
const shops: Step = { id: 'shops', after: [], when: 'succeeded', ...work };
const sales: Step = { ...shops, id: 'sales', after: ['shops'], forEach: { step: 'shops', list: [], atOnce: 2 } };
const report: Step = { ...shops, id: 'report', after: ['sales'] };

function runOf(steps: readonly Step[]): RunRecord {
  const task = { ...taskOf('flow'), executor: { kind: 'workflow', steps } as const };
  const alone = { ...task, retry: { ...DEFAULT_RETRY, maxAttempts: 1 } };
  const times = { generation: 0, nominalMs: 0, createdMs: 5, notBeforeMs: 5 };
  return newRun({ executionId: 'flow=1', task: alone, ...times });
}

const done = (result: Plain): StepEnd => ({ state: 'SUCCEEDED', result, reason: '' });
const failed: StepEnd = { state: 'FAILED', result: null, reason: 'exit code 3' };

function move(run: RunRecord, ends: Readonly<Record<string, StepEnd>>) {
  const events = Object.entries(ends).map(([name, end]) => [`flow=1+${name}`, { end, endedMs: 20 }] as const);
  const progress = moveRun(run, new Map(events), 20, random)!;
  const started = progress.started.map(({ executionId, element }) => [executionId.replace('flow=1+', ''), element]);
  const states = Object.fromEntries((progress.run.steps ?? []).map(({ id, state }) => [id, state]));
  return { run: progress.run, started, states, last: progress.started.at(-1) };
}

test('a step runs once per element with limited concurrency, and returns the results in list order', () => {
  const startedRun = startWorkflowRun(runOf([shops, sales, report]), 10, random);
  const first = move(startedRun.run, { shops: done(['Berlin', 'Wien', 'Graz']) });
  expect(first.started).toEqual([
    ['sales+1', 'Berlin'],
    ['sales+2', 'Wien'],
  ]);
  const second = move(first.run, { 'sales+2': done(20) });
  expect(second.started).toEqual([['sales+3', 'Graz']]);
  const third = move(second.run, { 'sales+3': done(30) });
  expect(third.started).toEqual([]);
  const last = move(third.run, { 'sales+1': done(10) });
  expect(last.started).toEqual([['report', undefined]]);
  expect(last.last?.stepsBefore).toEqual({ sales: done([10, 20, 30]) });
});

test('no more elements start after one has failed permanently, and the step names the failed element', () => {
  const startedRun = startWorkflowRun(runOf([shops, sales, report]), 10, random);
  const first = move(startedRun.run, { shops: done([1, 2, 3]) });
  const second = move(first.run, { 'sales+2': failed });
  expect(second).toMatchObject({ started: [], states: { sales: 'RUNNING' } });
  const last = move(second.run, { 'sales+1': done(1) });
  expect(last.states).toEqual({ shops: 'SUCCEEDED', sales: 'FAILED', report: 'UNREACHED' });
  expect(last.run.steps?.[1]).toMatchObject({ reason: 'element 2: exit code 3', executionId: 'flow=1+sales+2' });
});

const tail = new OutputTail(10);
tail.push(Buffer.from('Berlin\nWien\nGraz\n'));

test.each([
  ['the lines of an output', { exitCode: 0, output: 'Berlin\nWien\n' }, 'RUNNING', ''],
  ['an empty list', [], 'SUCCEEDED', ''],
  ['a number', 7, 'FAILED', 'shops returned no list; return an array, or write one line per element'],
  [
    'a truncated output',
    { exitCode: 0, output: tail.text() },
    'FAILED',
    'shops wrote more output than is kept; raise maxOutputBytes',
  ],
  ['a result that was not kept', { notKept: 'too long' }, 'FAILED', 'shops has no list to pass on: too long'],
  ['too many elements', Array.from({ length: 1_001 }, () => 1), 'FAILED', 'at most 1000 are allowed'],
])('forEach over %s', (_what, result, state, reason) => {
  const startedRun = startWorkflowRun(runOf([shops, sales, report]), 10, random);
  const { run } = move(startedRun.run, { shops: done(result) });
  expect(run.steps?.[1]?.state).toBe(state);
  expect(run.steps?.[1]?.reason).toContain(reason);
});

test('cancelling a run cancels its running elements', () => {
  const listed = { ...sales, after: [], forEach: { step: '', list: ['a', 'b', 'c'], atOnce: 2 } };
  const { run } = startWorkflowRun(runOf([listed]), 10, random);
  expect(eventsOnEnd(cancelled(run, 20, 'by hand'))).toMatchObject([
    { value: { kind: 'run-ended', open: ['flow=1+sales+1', 'flow=1+sales+2'] } },
  ]);
  const saga = startWorkflowRun(runOf([listed, { ...shops, undo: work }]), 10, random);
  const compensating = cancelled(move(saga.run, { shops: done(1) }).run, 20, 'by hand');
  const off: StepEnd = { state: 'CANCELLED', result: null, reason: 'it was cancelled' };
  expect(move(compensating, { 'sales+1': off, 'sales+2': off })).toMatchObject({
    started: [['shops+undo', undefined]],
    states: { sales: 'FAILED' },
  });
});

const calling = (step: Step, name: string): Step => ({ ...step, executor: { kind: 'function', name, input: null } });
const nesting = (inner: Step): Step => ({ ...sales, executor: { kind: 'workflow', steps: [inner] } });
const load: Step = { ...shops, id: 'load' };

test.each([
  ['a command', sales, true],
  ['a function of a task file', calling(sales, 'sales'), true],
  ['a sub-workflow of commands', nesting(load), true],
  ['a handler of each', calling(sales, 'flow+sales'), false],
  ['a step of eachWorkflow', nesting(calling(load, 'flow+sales+load')), false],
])('%s gets a copy of the list only if it can read it', (_name, step, canRead) => {
  const { last } = move(startWorkflowRun(runOf([shops, step]), 10, random).run, { shops: done(['Berlin', 'Wien']) });
  expect(last!.element).toBe('Wien');
  expect(last!.stepsBefore!['shops']).toEqual(done(canRead ? ['Berlin', 'Wien'] : { notKept: expect.any(String) }));
});
