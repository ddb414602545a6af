// Exercises of which steps of a workflow run, and which values they receive.
import type { PlannedStep, Scheduler } from '../../../../../tasks/index.js';
import { required } from '../../../../required.js';
import { expect, expectMention, fail, ONCE } from '../expect.js';
import { endOf, typed } from './ledger.js';

const ORDER = { total: 100, zero: 0, none: null, name: 'mug', tags: ['a', 'bc'], rows: [{ price: 5 }] };
/** A condition on one field of `ORDER`. */
const at = (path: string, operator: object): object => ({ step: 'order', path, ...operator });
const TRUE_CONDITIONS = [
  at('total', { above: 99 }),
  at('total', { below: 101 }),
  at('total', { in: [1, 100] }),
  at('rows.0', { equals: { price: 5 } }),
  at('rows.length', { equals: 1 }),
  at('name', { contains: 'u' }),
  at('tags', { contains: 'bc' }),
  at('zero', { exists: true }),
  at('none', { exists: false }),
  at('missing', { exists: false }),
];
const FALSE_CONDITIONS = [
  at('total', { above: 100 }),
  at('total', { below: 100 }),
  at('total', { in: [1, '100'] }),
  at('total', { notEquals: 100 }),
  at('name', { contains: 'x' }),
  at('tags', { contains: 'b' }),
  at('none', { exists: true }),
];
/** The expected state of each step. */
const STATES = {
  all: 'SUCCEEDED',
  any: 'SUCCEEDED',
  none: 'SKIPPED',
  notAll: 'SKIPPED',
  noNumber: 'FAILED',
  noList: 'FAILED',
  noField: 'FAILED',
  broken: 'FAILED',
  afterSkipped: 'SKIPPED',
  afterFailed: 'UNREACHED',
  joined: 'SUCCEEDED',
  notJoined: 'UNREACHED',
  alert: 'SUCCEEDED',
  noAlert: 'SKIPPED',
};

/** One workflow has a step for each way to be taken, skipped or unreached. Its last step reads all their states. */
async function branches(scheduler: Scheduler): Promise<void> {
  const work = (): unknown => typed('branch');
  let states: unknown;
  const run = await scheduler
    .workflow<null>('branches')
    .step('order', [], () => ORDER)
    .step('broken', [], () => fail(), ONCE)
    .stepIf('all', ['order'], TRUE_CONDITIONS as never, work)
    .stepIf('any', ['order'], { any: [...FALSE_CONDITIONS, TRUE_CONDITIONS[0]] } as never, work)
    .stepIf('none', ['order'], { any: FALSE_CONDITIONS } as never, work)
    .stepIf('notAll', ['order'], [...TRUE_CONDITIONS, FALSE_CONDITIONS[0]] as never, work)
    .stepIf('noNumber', ['order'], at('name', { above: 1 }) as never, work)
    .stepIf('noList', ['order'], at('rows.0', { contains: 5 }) as never, work)
    .stepIf('noField', ['order'], at('missing', { equals: null }) as never, work)
    .step('afterSkipped', ['all', 'none'], work)
    .step('afterFailed', ['all', 'broken'], work)
    .join('joined', ['all', 'none'], (_input, before) => expect('joined results', before, { all: work(), none: null }))
    .join('notJoined', ['none', 'afterFailed'], work)
    .onFailure('alert', ['all', 'afterFailed'], work)
    .onFailure('noAlert', ['all', 'none'], work)
    .always('last', Object.keys(STATES) as (keyof typeof STATES)[], (_input, ends) => {
      states = Object.fromEntries(Object.entries(ends).map(([id, { state }]) => [id, state]));
      expect('the outcome of a step', ends.all, { state: 'SUCCEEDED', result: work() });
      expectMention('the outcome of a failed step', JSON.stringify(ends.broken), 'unlucky');
    })
    .submit(null);
  expect('a workflow with a handled failure', [await endOf(run), states], ['FAILED', STATES]);
}

/** Steps that a workflow plans at run time keep their order. A plan with a cycle or an unknown step fails. */
async function plans(scheduler: Scheduler): Promise<void> {
  const elements: unknown[] = [];
  const echo = scheduler.workflow<unknown>('echo').step('same', [], (element) => {
    elements.push(element);
    return element;
  });
  const workflow = scheduler
    .workflow<string[]>('plans')
    .step('plan', [], (after): PlannedStep<{ echo: unknown }>[] => [
      { id: 'second', use: 'echo', element: typed(2), after: ['first'] },
      { id: 'first', use: 'echo', element: typed(1), after },
    ])
    .planned('planned', 'plan', { echo });
  const [valid, ...invalid] = await Promise.all([[], ['second'], ['unknown']].map((after) => workflow.submit(after)));
  const { planned } = await required(valid, 'the first run').result();
  expect('the results of a plan', planned, { first: { same: typed(1) }, second: { same: typed(2) } });
  expect('the ends of invalid plans', await Promise.all(invalid.map(endOf)), ['FAILED', 'FAILED']);
  expect('the order of planned steps', elements, [typed(1), typed(2)]);
}

/** `each` works on an empty list, and on elements of any type. */
async function lists(scheduler: Scheduler): Promise<void> {
  const workflow = scheduler
    .workflow<unknown[]>('lists')
    .step('list', [], (list) => list)
    .each('each', 'list', (element) => element);
  const check = async (list: unknown[]): Promise<void> =>
    expect('the results for a list', await (await workflow.submit(list)).result(), { list, each: list });
  await Promise.all([[], [null, typed(1), 2n]].map(check));
}

/** A result that is too large to pass on fails the workflow, but its compensation still gets it. */
async function largeResult(scheduler: Scheduler): Promise<void> {
  const large = [new Date(1), 'x'.repeat(32_768)];
  const received: unknown[] = [];
  const run = await scheduler
    .workflow<null>('large-result')
    .step('large', [], () => large, { undo: (_input, result) => received.push(result) })
    .step('next', ['large'], () => received.push('next'))
    .submit(null);
  expect('a result that only its compensation gets', [await endOf(run), received], ['FAILED', [large]]);
}

export async function workflowBranches(scheduler: Scheduler): Promise<void> {
  await Promise.all([branches, plans, lists, largeResult].map((part) => part(scheduler)));
}
