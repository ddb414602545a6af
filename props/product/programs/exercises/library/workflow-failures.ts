// Compensations, retries and deadlines of workflows. `ledger.ts` explains rounds, and calls such as `a b -a`.
import { setTimeout as sleep } from 'node:timers/promises';
import { Snooze, type Scheduler } from '../../../../../tasks/index.js';
import { itemAt } from '../../../../required.js';
import { expect, expectMs, fail, Gate, ONCE, untilAborted } from '../expect.js';
import { endOf, Ledger, typed, type Keyed } from './ledger.js';

type StepFunction = (input: string, before: unknown, context: Keyed) => unknown;

/**
 * Makes steps and compensations that call a ledger. The name of a call starts with the workflow's input: `xa` is step
 * `a` for the input `x`.
 */
function stepsOf(name: string): {
  ledger: Ledger;
  work: (call: string) => StepFunction;
  undoing: (call: string) => { undo: StepFunction };
} {
  const ledger = new Ledger(name);
  return {
    ledger,
    work: (call) => (input, _before, context) => ledger.call(input + call, context),
    undoing: (call) => ({ undo: (input, result, context) => ledger.undo(input + call, result, context) }),
  };
}

/**
 * A plain retry resumes a compensation that failed. The saga can then run again only if the retry also repeats
 * `between`, which follows a compensated step and has no compensation itself.
 */
function resumedSaga(scheduler: Scheduler): Promise<void> {
  const { ledger, work, undoing } = stepsOf('resumed-saga');
  const saga = scheduler
    .workflow<string>(ledger.name)
    .step('a', [], work('a'), undoing('a'))
    .step('between', ['a'], work('between'))
    .step('b', ['between'], work('b'), undoing('b'))
    .step('c', ['b'], work('c'), undoing('c'))
    .step('d', ['c'], work('d'), undoing('d'));
  return ledger.play(
    () => saga.submit(''),
    [
      { broken: ['d', '-b'], calls: 'a between b c d -c -b' },
      { isPlainRetry: true, broken: ['-a'], calls: '-b -a' },
      { isPlainRetry: true, calls: '-a', end: 'FAILED' },
      { calls: '', end: 'refused' },
      { options: { repeat: ['between'] }, calls: 'a2 between2 b2 c2 d2' },
      { isPlainRetry: true, calls: '', end: 'refused' },
    ],
  );
}

/**
 * Like `resumedSaga`, with the compensations in nested workflows: one for the whole input, and one for each element.
 */
function nestedSaga(scheduler: Scheduler): Promise<void> {
  const { ledger, work, undoing } = stepsOf('nested-saga');
  const inner = scheduler.workflow<string>('inner-saga').step('a', [], work('a'), undoing('a'));
  const saga = scheduler
    .workflow<string>(ledger.name)
    .workflow('first', [], inner)
    .step('list', ['first'], () => ['x', 'y', 'z'])
    .eachWorkflow('each', 'list', inner, { concurrency: 1 });
  return ledger.play(
    () => saga.submit(''),
    [
      { broken: ['za', '-xa'], calls: 'a xa ya za -ya -xa' },
      { calls: '-xa -a', end: 'FAILED' },
      { calls: '', end: 'refused' },
      { options: { repeat: ['list'] }, calls: 'a2 xa2 ya2 za2' },
    ],
  );
}

/** A retry keeps the elements that succeeded, and the finished steps of the element that failed. */
function retriedElements(scheduler: Scheduler): Promise<void> {
  const { ledger, work } = stepsOf('retried-elements');
  const inner = scheduler
    .workflow<string>('inner-steps')
    .step('a', [], work('a'))
    .step('b', ['a'], (input, { a }, context) => {
      ledger.expectResult(`${input}a`, a);
      return work('b')(input, a, context);
    });
  const workflow = scheduler
    .workflow<string>(ledger.name)
    .step('list', [], () => ['x', 'y'])
    .eachWorkflow('nested', 'list', inner, { concurrency: 1 })
    .step('more', ['nested'], (_input, { nested }) => {
      ledger.expectResult('xb', itemAt(nested, 0).b);
      return ['p', 'q', 'r'];
    })
    .each('plain', 'more', work(''), { concurrency: 1 });
  return ledger.play(
    () => workflow.submit(''),
    [{ broken: ['yb'], calls: 'xa xb ya yb' }, { broken: ['q'], calls: 'yb p q' }, { calls: 'q r' }],
  );
}

/** A retry repeats only the shard that failed. */
function retriedShards(scheduler: Scheduler): Promise<void> {
  const ledger = new Ledger('retried-shards');
  const workflow = scheduler
    .workflow<null>(ledger.name)
    .sharded('parts', [], { count: 3, concurrency: 1 }, (_input, _before, context) =>
      ledger.call(itemAt(['x', 'y', 'z'], context.shard.index), context),
    )
    .step('all', ['parts'], (_input, { parts }) => expect('the results of shards', parts, ['x', 'y', 'z'].map(typed)));
  return ledger.play(() => workflow.submit(null), [{ broken: ['y'], calls: 'x y z' }, { calls: 'y' }]);
}

export async function workflowRetries(scheduler: Scheduler): Promise<void> {
  await Promise.all([resumedSaga, nestedSaga, retriedElements, retriedShards].map((part) => part(scheduler)));
}

/** The first attempt may have had an effect, so the step is compensated although its last attempt throws. */
async function doubtfulStep(scheduler: Scheduler, doubt: 'timeout' | 'snooze'): Promise<void> {
  const timesMs: number[] = [];
  const keys: string[] = [];
  const mark = ({ idempotencyKey }: Keyed): void => {
    keys.push(idempotencyKey);
    timesMs.push(performance.now());
  };
  const saga = scheduler.workflow<null>(`doubt-${doubt}`).step(
    'a',
    [],
    (_input, _before, context) => {
      mark(context);
      if (keys.length > 1) fail();
      return doubt === 'timeout' ? untilAborted(context.signal) : Promise.reject(new Snooze({ ms: 10 }));
    },
    {
      retry: { maxAttempts: doubt === 'timeout' ? 2 : 1, initialMs: 10 },
      timeoutMs: 300,
      leaseMs: 1_500,
      undo: (_input, _result, context) => {
        mark(context);
        return fail();
      },
      ...(doubt === 'snooze' && { undoOptions: { retry: { maxAttempts: 2 } } }),
    },
  );
  expect(`the end of a saga after a ${doubt}`, await endOf(await saga.submit(null)), 'FAILED');
  expect(
    `the keys after a ${doubt}`,
    keys,
    ['', '', '+undo', '+undo'].map((end) => itemAt(keys, 0) + end),
  );
  // The first attempt may still be running, or its request may still arrive, so the compensation waits.
  expectMs(`the wait for a compensation after a ${doubt}`, itemAt(timesMs, 2) - itemAt(timesMs, 1), 30_000, 1_000);
}

/** A cancelled saga waits for its running step before it compensates, and cannot be cancelled again. */
async function cancelledSaga(scheduler: Scheduler): Promise<void> {
  const { ledger, work, undoing } = stepsOf('cancelled-saga');
  const started = new Gate();
  const compensating = new Gate();
  const asked = new Gate();
  const inner = scheduler.workflow<string>('lingering').step(
    'slow',
    [],
    async (_input, _before, context) => {
      started.open();
      await sleep(3_000, undefined, { signal: context.signal });
      return ledger.call('slow', context);
    },
    { leaseMs: 1_500, ...undoing('slow') },
  );
  const run = await scheduler
    .workflow<string>(ledger.name)
    .step('a', [], work('a'), {
      undo: (_input, result, context) => {
        compensating.open();
        ledger.undo('a', result, context);
        return asked.opened;
      },
    })
    .workflow('inner', ['a'], inner)
    .step('unstarted', ['a'], work('unstarted'), { route: { queue: 'nobody' }, ...undoing('unstarted') })
    .always('last', ['inner'], work('last'))
    .submit('');
  await started.opened;
  await run.cancel();
  await compensating.opened;
  expect('the cancellation of a compensating workflow', await run.cancel(), false);
  asked.open();
  expect('the end of a cancelled saga', await endOf(run), 'CANCELLED');
  ledger.expectCalls('a slow -slow -a');
}

/** A nested workflow fails at its deadline, or when its next retry would come after the deadline of its parent. */
async function workflowDeadlines(scheduler: Scheduler): Promise<void> {
  const { ledger, work } = stepsOf('deadlines');
  const stuck = scheduler
    .workflow<string>('stuck', { timeoutMs: 1_000 })
    .step('a', [], work('a'), { ...ONCE, route: { queue: 'nobody' } });
  const hopeless = scheduler.workflow<string>('hopeless').step('b', [], () => fail(), { retry: { initialMs: 60_000 } });
  const workflow = scheduler
    .workflow<string>(ledger.name, { timeoutMs: 8_000 })
    .workflow('stuck', [], stuck)
    .workflow('hopeless', [], hopeless)
    .onFailure('alert', ['stuck', 'hopeless'], work('alert'));
  await ledger.play(() => workflow.submit(''), [{ calls: 'alert', end: 'FAILED' }]);
}

export async function stoppedWorkflows(scheduler: Scheduler): Promise<void> {
  await Promise.all([
    doubtfulStep(scheduler, 'timeout'),
    doubtfulStep(scheduler, 'snooze'),
    cancelledSaga(scheduler),
    workflowDeadlines(scheduler),
  ]);
}
