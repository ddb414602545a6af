import { expect, test } from 'vitest';
import { randomStream } from '../../runtime/random.js';
import { DEFAULT_RETRY, type Step } from '../model/task.js';
import { taskOf } from '../single-node.fixture.js';
import { withEffect } from '../model/run/attempt-effect.js';
import { attemptFailed, cancelled, claimed, newRun, succeeded } from '../model/run/run.js';
import type { RunRecord } from '../model/run/records.js';
import { workflowEventType, eventsOnEnd } from '../store/workflow-events.js';
import { startWorkflowRun, moveRun, type EndedStep } from './progress.js';
import { stepsToRetry } from './retry.js';
import type { Progress } from './turn.js';
import { stepsToUndo } from './compensation.js';

const random = randomStream('test');
const { retry, timeoutMs, leaseMs, simulate } = taskOf('any');
const work = { executor: { kind: 'shell', command: 'true' }, retry, timeoutMs, leaseMs, simulate } as const;
const CLAIM = { worker: 'n1', session: 's', leaseId: '', claimedMs: 10 };

function step(id: string, after: readonly string[] = [], canBeUndone = true): Step {
  return { id, after, when: 'succeeded', ...work, ...(canBeUndone ? { undo: work } : {}) };
}

function runOf(steps: readonly Step[]): RunRecord {
  const executor = { kind: 'workflow', steps } as const;
  const task = { ...taskOf('trip'), executor, retry: { ...DEFAULT_RETRY, maxAttempts: 1 } };
  return newRun({ executionId: 'trip=1', task, generation: 0, nominalMs: 0, createdMs: 5, notBeforeMs: 5 });
}

type Ending = 'fails' | 'gets-no-answer' | 'times-out' | 'is-cancelled';

/** Builds the stored event for a step that has ended as `how` says. */
function eventOf(record: RunRecord, how: Ending | undefined): EndedStep {
  const running = claimed({ ...record, task: { ...record.task, retry: { ...retry, maxAttempts: 1 } } }, CLAIM);
  const ends = {
    fails: () => attemptFailed(running, 'failed', 20, 'exit code 3', random),
    'gets-no-answer': () => withEffect(attemptFailed(running, 'failed', 20, 'socket hang up', random), true, true),
    'times-out': () => attemptFailed(running, 'timed-out', 20, 'took too long', random),
    'is-cancelled': () => cancelled(running, 20, 'by hand'),
  };
  const [put] = eventsOnEnd(how === undefined ? succeeded(running, 20, record.task.id) : ends[how]());
  const { value } = put as unknown as { readonly value: EndedStep };
  expect(workflowEventType.check(value as never, 'news')).toBeUndefined();
  return value;
}

/** Ends the running steps as specified, round by round. Returns the steps started in each round, and the final run. */
function runToEnd(first: Progress, ends: Readonly<Record<string, Ending>> = {}) {
  const rounds: string[][] = [];
  let { run } = first;
  for (let progress: Progress | undefined = first; progress !== undefined;) {
    const names = progress.started.map(({ executionId }) => executionId.replace('trip=1+', ''));
    if (names.length > 0) rounds.push(names);
    const events: readonly (readonly [string, EndedStep])[] = progress.started.map((record, n) => [
      record.executionId,
      eventOf(record, ends[names[n]!]),
    ]);
    progress = run.state === 'RUNNING' ? moveRun(run, new Map(events as never), 20, random) : undefined;
    run = progress?.run ?? run;
  }
  return { rounds, run };
}

const trip = [step('flight'), step('hotel', ['flight']), step('car', ['flight']), step('pay', ['hotel', 'car'])];

test('compensates completed steps in reverse order, and concurrent steps concurrently', () => {
  const { rounds, run } = runToEnd(startWorkflowRun(runOf(trip), 10, random), { pay: 'fails' });
  expect(rounds).toEqual([['flight'], ['hotel', 'car'], ['pay'], ['hotel+undo', 'car+undo'], ['flight+undo']]);
  expect(run).toMatchObject({ state: 'FAILED', undo: { state: 'UNDONE' } });
  expect(run.history[0]?.detail).toBe('step pay: exit code 3; the steps with an undo were compensated');
});

test('compensates a step with an unknown outcome once its worker must have stopped', () => {
  for (const pay of ['times-out', 'gets-no-answer'] as const) {
    const { rounds, run } = runToEnd(startWorkflowRun(runOf(trip), 10, random), { pay });
    expect(rounds.slice(3)).toEqual([['pay+undo'], ['hotel+undo', 'car+undo'], ['flight+undo']]);
    expect(run.undo?.state).toBe('UNDONE');
  }
  const startedRun = startWorkflowRun(runOf([step('pay')]), 10, random);
  const [pay] = startedRun.started;
  const compensating = moveRun(startedRun.run, new Map([[pay!.executionId, eventOf(pay!, 'times-out')]]), 20, random);
  const [undo] = moveRun(compensating!.run, new Map(), 30, random)!.started;
  expect(undo).toMatchObject({ notBeforeMs: 30 + leaseMs, stepsBefore: { pay: { state: 'FAILED' } } });
});

test("passes a step's result to its compensation", () => {
  const startedRun = startWorkflowRun(runOf([step('flight'), step('pay', ['flight'])]), 10, random);
  const [flight] = startedRun.started;
  const next = moveRun(startedRun.run, new Map([[flight!.executionId, eventOf(flight!, undefined)]]), 20, random)!;
  const [pay] = next.started;
  const compensating = moveRun(next.run, new Map([[pay!.executionId, eventOf(pay!, 'fails')]]), 20, random)!;
  const [undo] = moveRun(compensating.run, new Map(), 30, random)!.started;
  expect(undo?.stepsBefore).toEqual({ flight: { state: 'SUCCEEDED', result: 'trip+flight', reason: '' } });
});

test('a failed compensation blocks those of earlier steps, and a retry resumes from there', () => {
  const ends = { pay: 'fails', 'car+undo': 'fails' } as const;
  const { rounds, run } = runToEnd(startWorkflowRun(runOf(trip), 10, random), ends);
  expect(rounds.at(-1)).toEqual(['hotel+undo', 'car+undo']);
  expect(run).toMatchObject({ state: 'FAILED', undo: { state: 'UNDO_FAILED' } });
  expect(run.history[0]?.detail).toBe('step pay: exit code 3; undo of car failed: exit code 3');
  const again = { ...runOf(trip), steps: stepsToUndo(run.steps!), undo: { ...run.undo!, state: 'UNDOING' as const } };
  const onceMore = { ...again, executionId: 'trip=2' };
  const [car] = startWorkflowRun(onceMore, 10, random).started;
  expect([car?.executionId, car?.idempotencyKey]).toEqual(['trip=2+car+undo', 'trip=1+car+undo']);
  const after = runToEnd(startWorkflowRun(again, 10, random));
  expect(after.rounds).toEqual([['car+undo'], ['flight+undo']]);
  expect(after.run.history[0]?.detail).toBe('step pay: exit code 3; the steps with an undo were compensated');
});

test('a cancelled or timed-out run ends after its steps have stopped and been compensated', () => {
  const startedRun = startWorkflowRun(runOf([step('flight'), step('pay', ['flight'])]), 10, random);
  const [flight] = startedRun.started;
  const late = moveRun(startedRun.run, new Map(), 10 + startedRun.run.task.timeoutMs, random)?.run;
  for (const [ended, state] of [
    [cancelled(startedRun.run, 20, 'by hand'), 'CANCELLED'] as const,
    [late!, 'FAILED'] as const,
  ]) {
    expect(ended).toMatchObject({ state: 'RUNNING', undo: { state: 'UNDOING' } });
    const waiting = moveRun(ended, new Map(), 20, random)!;
    expect(waiting.started).toEqual([]);
    const events = new Map([[flight!.executionId, eventOf(flight!, 'is-cancelled')]]);
    const { rounds, run } = runToEnd(moveRun(waiting.run, events, 30, random)!);
    expect(rounds).toEqual([['flight+undo']]);
    expect(run.state).toBe(state);
  }
});

test('compensates nothing if all steps succeeded, or if no completed step has a compensation', () => {
  expect(runToEnd(startWorkflowRun(runOf(trip), 10, random)).run.undo).toBeUndefined();
  const { run } = runToEnd(startWorkflowRun(runOf([step('look', [], false), step('pay', ['look'])]), 10, random), {
    pay: 'fails',
  });
  expect(run).toMatchObject({ state: 'FAILED', history: [{ detail: 'step pay: exit code 3' }] });
  expect(run.undo).toBeUndefined();
});

test('a retry of a compensated run repeats the compensated steps', () => {
  const steps = [step('look', [], false), step('flight', ['look']), step('pay', ['flight'])];
  const { run } = runToEnd(startWorkflowRun(runOf(steps), 10, random), { pay: 'fails' });
  const states = stepsToRetry(run.task, run.steps ?? []).map(({ id, state }) => `${id} ${state}`);
  expect(states).toEqual(['look SUCCEEDED', 'flight PENDING', 'pay PENDING']);
});
