import { expect, test } from 'vitest';
import { randomStream } from '../../runtime/random.js';
import { DEFAULT_RETRY, type Step } from '../model/task.js';
import { taskOf } from '../single-node.fixture.js';
import { newRun } from '../model/run/run.js';
import type { RunRecord } from '../model/run/records.js';
import { startWorkflowRun, moveRun } from './progress.js';
import { planWorkflow, stepsToRetry } from './retry.js';
import { whyRefused } from '../retries/index.js';
import { deadlineMsOf } from './scope.js';
import type { Progress } from './turn.js';
import { notStarted, type StepEnd } from '../model/workflow/steps.js';

const random = randomStream('test');
const DONE: StepEnd = { state: 'SUCCEEDED', result: 'done', reason: '' };
const FAILED: StepEnd = { state: 'FAILED', result: null, reason: 'exit code 3' };

function step(id: string, after: readonly string[] = [], when: Step['when'] = 'succeeded'): Step {
  const { retry, timeoutMs, leaseMs, simulate } = taskOf(id);
  return { id, after, when, executor: { kind: 'shell', command: id }, retry, timeoutMs, leaseMs, simulate };
}

function runOf(steps: readonly Step[]): RunRecord {
  const executor = { kind: 'workflow', steps } as const;
  const task = { ...taskOf('flow'), executor, retry: { ...DEFAULT_RETRY, maxAttempts: 1 }, timeoutMs: 1_000 };
  const times = { nominalMs: 7, createdMs: 5, notBeforeMs: 5 };
  return newRun({ executionId: 'flow=1', task, generation: 1, ...times });
}

/** Ends the running steps as specified, round by round. Returns the steps started in each round, and the final run. */
function runToEnd(steps: readonly Step[], ends: Readonly<Record<string, StepEnd>> = {}) {
  let progress: Progress | undefined = startWorkflowRun(runOf(steps), 10, random);
  let { run } = progress;
  const rounds: string[][] = [];
  while (progress !== undefined && progress.started.length > 0) {
    rounds.push(progress.started.map(({ executionId }) => executionId.replace('flow=1+', '')));
    const ended = progress.started.map(({ executionId }) => {
      const end = ends[executionId.replace('flow=1+', '')] ?? DONE;
      return [executionId, { end, endedMs: 20 }] as const;
    });
    progress = moveRun(run, new Map(ended), 20, random);
    run = progress?.run ?? run;
  }
  const states = Object.fromEntries((run.steps ?? []).map(({ id, state }) => [id, state]));
  return { rounds, run, states };
}

test('steps fan out and in, regardless of their order in the definition', () => {
  const { rounds, run } = runToEnd([step('d', ['b', 'c']), step('c', ['a']), step('b', ['a']), step('a')]);
  expect(rounds).toEqual([['a'], ['c', 'b'], ['d']]);
  expect(run).toMatchObject({ state: 'SUCCEEDED', attempt: 1 });
});

test('a failed step blocks later steps, except those that run on failure or always', () => {
  const steps = [
    step('a'),
    step('b', ['a']),
    step('c', ['b']),
    step('alert', ['c'], 'failed'),
    step('clean', ['c'], 'always'),
    step('other'),
  ];
  const { rounds, run, states } = runToEnd(steps, { a: FAILED });
  expect(rounds).toEqual([
    ['a', 'other'],
    ['alert', 'clean'],
  ]);
  expect(states).toMatchObject({ b: 'UNREACHED', c: 'UNREACHED', alert: 'SUCCEEDED', clean: 'SUCCEEDED' });
  // A step that runs on failure has succeeded, but the workflow run still fails.
  expect(run.state).toBe('FAILED');
  expect(run.history[0]?.detail).toBe('step a: exit code 3');
});

test('skips a failure handler and the steps after it if nothing failed', () => {
  const { states, run } = runToEnd([step('a'), step('alert', ['a'], 'failed'), step('b', ['alert'])]);
  expect(states).toEqual({ a: 'SUCCEEDED', alert: 'SKIPPED', b: 'SKIPPED' });
  expect(run.state).toBe('SUCCEEDED');
});

test('a step receives the outcomes of its dependencies, with the original failure for unreached ones', () => {
  const { started } = startWorkflowRun(runOf([step('a')]), 10, random);
  expect(started[0]).toMatchObject({ stepsBefore: {}, nominalMs: 7, task: { id: 'flow+a' } });
  const steps = [step('a'), step('b', ['a']), step('c', ['a', 'b'], 'failed')];
  const startedRun = startWorkflowRun(runOf(steps), 10, random).run;
  const next = moveRun(startedRun, new Map([['flow=1+a', { end: FAILED, endedMs: 11 }]]), 12, random);
  expect(next?.started[0]?.stepsBefore).toEqual({
    a: FAILED,
    b: { state: 'UNREACHED', result: null, reason: 'a: exit code 3' },
  });
});

test('starts a limited number of steps per update, and the rest in later updates', () => {
  const many = Array.from({ length: 40 }, (_, n) => step(`s${n}`));
  const first = startWorkflowRun(runOf(many), 10, random);
  const second = moveRun(first.run, new Map(), 11, random);
  const third = moveRun(second!.run, new Map(), 12, random);
  expect([first, second, third].map((progress) => progress?.started.length)).toEqual([16, 16, 8]);
  expect(moveRun(third!.run, new Map(), 13, random)).toBeUndefined();
});

test("drops results from the run's record once their total size exceeds the limit", () => {
  const large: StepEnd = { ...DONE, result: 'x'.repeat(30_000) };
  const steps = Array.from({ length: 6 }, (_, n) => step(`s${n}`));
  const { run } = runToEnd(steps, Object.fromEntries(steps.map(({ id }) => [id, large])));
  const kept = (run.steps ?? []).filter(({ result }) => typeof result === 'string');
  expect(kept).toHaveLength(4);
  expect(JSON.stringify(run.steps?.at(-1)?.result)).toContain('notKept');
});

test('a retry keeps completed steps, except those that depend on a repeated step', () => {
  const steps = [
    step('a'),
    step('b', ['a']),
    step('alert', ['b'], 'failed'),
    step('clean', ['alert'], 'always'),
    step('other', ['a']),
    step('rescue', ['other'], 'failed'),
    step('late', ['rescue'], 'always'),
  ];
  const { run } = runToEnd(steps, { b: FAILED });
  const states = stepsToRetry(run.task, run.steps ?? []).map(({ id, state }) => `${id} ${state}`);
  expect(states).toEqual([
    'a SUCCEEDED',
    'b PENDING',
    'alert PENDING',
    'clean PENDING',
    'other SUCCEEDED',
    'rescue SKIPPED',
    'late SUCCEEDED',
  ]);
});

test('a run ends at its deadline even if steps are running', () => {
  const { run } = startWorkflowRun(runOf([step('a'), step('b', ['a'])]), 10, random);
  expect(deadlineMsOf(run)).toBe(1_010);
  expect(moveRun(run, new Map(), 1_009, random)).toBeUndefined();
  const ended = moveRun(run, new Map(), 1_010, random);
  expect(ended?.run).toMatchObject({ state: 'FAILED', history: [{ outcome: 'timed-out' }] });
});

/** The keys that the retry starts with, or its refusal. */
function keysOfRetry(...given: Parameters<typeof planWorkflow>) {
  const plan = planWorkflow(...given);
  return whyRefused(plan.steps, { executionId: '', submissionId: '' }) ?? { retryOf: plan.start.retryOf };
}

test('a retry is refused if its definition may have renamed a step that may have had its effect', () => {
  const keysAfter = (end: StepEnd, ids: readonly string[], repeat?: readonly string[]) => {
    const failed = { ...runOf([step('charge')]), steps: [{ ...notStarted('charge'), ...end }] };
    return keysOfRetry(failed, runOf(ids.map((id) => step(id))).task, repeat && { repeat });
  };
  const uncertain = { ...FAILED, isUncertain: true };
  for (const end of [uncertain, DONE]) expect(keysAfter(end, ['pay'])).toContain('"charge" may have had an effect');
  const accepted = [keysAfter(uncertain, ['pay'], ['charge']), keysAfter(FAILED, ['pay']), keysAfter(uncertain, [])];
  expect(accepted.map((keys) => typeof keys)).toEqual(['object', 'object', 'object']);
});

test('a retry is refused if its definition gives another input to a step that may have had its effect', () => {
  const paying = (input: number | null) =>
    runOf([{ ...step('charge'), executor: { kind: 'function', name: 'pay', input } }]);
  const keysAfter = (end: StepEnd, repeat?: readonly string[]) =>
    keysOfRetry(
      { ...paying(5), steps: [{ ...notStarted('charge'), ...end }] },
      paying(null).task,
      repeat && { repeat },
    );
  const uncertain = { ...FAILED, isUncertain: true };
  expect(keysAfter(uncertain)).toContain('"charge" may have had an effect');
  expect([keysAfter(uncertain, ['charge']), keysAfter(FAILED)]).toEqual([{}, {}]);
});
