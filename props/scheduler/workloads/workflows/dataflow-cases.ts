import type { Plain } from '../../../../runtime/schema/data.js';
import { workflowOf, type Comparison, type Step } from '../../../../scheduler/model/index.js';
import { DEFAULT_SIMULATE, type TaskDefinition } from '../../../../scheduler/index.js';
import { scripted, type Script } from '../tasks/scripted-work.js';

/** The expected outcome of a run, regardless of faults. */
export interface Outcome {
  readonly state: 'SUCCEEDED' | 'FAILED';
  /**
   * The executed steps. Each key is a step path, such as `each+2`. The value is the list element passed to that step.
   */
  readonly ran: Readonly<Record<string, Plain>>;
}

/** A workflow with the outcome that the documentation specifies. */
export interface DataflowCase extends Outcome {
  readonly steps: readonly Step[];
}

/** A duration that is longer than any simulation. */
export const NEVER_MS = 1_000_000;

/**
 * Builds the definition of a step's work. Only exit code 3 is a permanent failure. The attempt limit is high enough
 * that injected faults cannot exhaust it.
 */
export function work(script: Script = {}, exitCode = 0): NonNullable<Step['undo']> {
  return {
    executor: scripted(script),
    retry: { maxAttempts: 50, initialMs: 100, maxMs: 400, multiplier: 2, jitterPercent: 20, never: ['3'] },
    timeoutMs: NEVER_MS,
    leaseMs: 1_500,
    simulate: { ...DEFAULT_SIMULATE, minDurationMs: 10, maxDurationMs: 80, exitCode },
  };
}

export function step(id: string, after: readonly string[], fields: Partial<Step> = {}): Step {
  return { id, after, when: 'succeeded', ...work(), ...fields };
}

export function subWorkflow(
  id: string,
  after: readonly string[],
  steps: readonly Step[],
  fields: Partial<Step> = {},
): Step {
  return step(id, after, { ...workflowOf(steps, NEVER_MS), ...fields });
}

export function over(list: readonly Plain[], atOnce = 2): Pick<Step, 'forEach'> {
  return { forEach: { step: '', list, atOnce } };
}

export function workflowTask(id: string, steps: readonly Step[]): TaskDefinition {
  return { id, description: '', schedule: { kind: 'now' }, dedupeKey: '', ...workflowOf(steps, NEVER_MS) };
}

/** The only list element in these cases that is annotated as a Date. */
export const DATE = '2026-01-01T00:00:00.000Z';
/** The id of the step that needs two worker labels. Only node n2 has both. */
export const ON_GPU = 'on-gpu';
const FAILS = 'fails';
const returns = (result: Plain): Script => ({ result });
const prints = (output: string): Script => ({ result: { exitCode: 0, output } });
const TOO_LONG: Script = Object.freeze({ resultLength: 40_000 });
const TRUNCATED = prints('[900 bytes left out]\n1');
const nestedJson = (levels: number): string => `${'['.repeat(levels)}${']'.repeat(levels)}`;

/** Builds a case with two steps: `source`, and `next`, which uses the result of `source`. */
function following(source: Script, next: Step, ran: Outcome['ran'] | typeof FAILS): DataflowCase {
  const steps = [step('source', [], work(source)), next];
  return ran === FAILS
    ? { steps, state: 'FAILED', ran: { source: null } }
    : { steps, state: 'SUCCEEDED', ran: { source: null, ...ran } };
}

function listOf(source: Script, path: string, elements: readonly Plain[] | typeof FAILS): DataflowCase {
  const forEach = { step: 'source', list: [], atOnce: 2, ...(path !== '' && { path }) };
  const ran = elements === FAILS ? FAILS : Object.fromEntries(elements.map((element, n) => [`each+${n + 1}`, element]));
  return following(source, step('each', ['source'], { forEach }), ran);
}

const LISTS: readonly DataflowCase[] = Object.freeze([
  listOf(returns([1, { a: 2 }, null]), '', [1, { a: 2 }, null]),
  listOf(returns([]), '', []),
  listOf({ resultIsBytes: true }, '', [new Uint8Array([1, 2])]),
  listOf({ result: { days: ['today', DATE] }, types: { days: { 1: 'Date' } } }, 'days', ['today', DATE]),
  listOf(returns('a\nb'), '', ['a', 'b']),
  listOf(prints(' [1, 2]\n'), '', [1, 2]),
  listOf(prints('a\r\n\nb c\n'), '', ['a', 'b c']),
  listOf(prints('a\nb\0c\0'), '', ['a\nb', 'c']),
  listOf(prints('{"a":1}\n{"a":2}\n'), '', [{ a: 1 }, { a: 2 }]),
  listOf(prints('{"a":1}\n'), '', [{ a: 1 }]),
  listOf(prints('[info] a\nb'), '', ['[info] a', 'b']),
  listOf(returns({ status: 200, output: '{"rows":[{"ids":[4,5]}]}' }), 'rows.0.ids', [4, 5]),
  listOf(returns({ output: 'mine', rows: ['x'] }), 'rows', ['x']),
  ...[
    prints('{\n"a": [1]\n}'),
    prints('starting\n{"a":1}'),
    prints('[1]\n[2]'),
    prints('[\n1,'),
    prints('a\uFFFD\nb'),
    prints(nestedJson(20)),
    prints(`a\n${nestedJson(80)}`),
    returns(7),
    returns(null),
    prints('a\n'.repeat(1_001)),
    TOO_LONG,
    TRUNCATED,
  ].map((source) => listOf(source, '', FAILS)),
  ...[returns({ rows: 1 }), returns({}), prints('no JSON'), TRUNCATED].map((source) => listOf(source, 'rows', FAILS)),
]);

type Test = readonly [path: string, operator: Comparison['operator'], value: Plain];

function condition(
  source: Script,
  holds: boolean | typeof FAILS,
  needs: 'all' | 'any',
  ...tests: readonly Test[]
): DataflowCase {
  const of = tests.map(([path, operator, value]) => ({ step: 'source', path, operator, value }));
  return following(
    source,
    step('then', ['source'], { if: { needs, of } }),
    holds === FAILS ? FAILS : holds ? { then: null } : {},
  );
}

const ORDER = returns({ total: 12, tags: ['new', 'eu'], note: 'gift wrap', coupon: null });
const ORDER_PASSES: readonly Test[] = Object.freeze([
  ['total', 'equals', 12],
  ['total', 'notEquals', 13],
  ['tags.1', 'in', ['us', 'eu']],
  ['tags', 'contains', 'eu'],
  ['note', 'contains', 'wrap'],
  ['total', 'above', 11],
  ['total', 'below', 13],
  ['note', 'exists', true],
  ['coupon', 'exists', false],
]);
const ORDER_FAILS: readonly Test[] = Object.freeze([
  ['total', 'equals', '12'],
  ['total', 'notEquals', 12],
  ['tags.0', 'in', ['us', 'eu']],
  ['tags', 'contains', 'us'],
  ['note', 'contains', 'box'],
  ['total', 'contains', '1'],
  ['total', 'above', 12],
  ['total', 'below', 12],
  ['absent', 'exists', true],
]);

const CONDITIONS: readonly DataflowCase[] = Object.freeze([
  condition(ORDER, true, 'all', ...ORDER_PASSES),
  condition(ORDER, false, 'any', ...ORDER_FAILS),
  condition(ORDER, false, 'all', ...ORDER_PASSES, ['total', 'above', 99]),
  condition(ORDER, true, 'any', ['note', 'above', 1], ['total', 'above', 1]),
  condition(ORDER, FAILS, 'all', ['note', 'above', 1]),
  condition(ORDER, FAILS, 'all', ['absent', 'below', 1]),
  condition(ORDER, FAILS, 'all', ['absent', 'notEquals', 1]),
  condition(ORDER, FAILS, 'all', ['absent', 'contains', 'a']),
  condition(ORDER, FAILS, 'all', ['', 'contains', 'total']),
  condition(ORDER, FAILS, 'all', ['', 'below', 1]),
  condition(prints('3\n'), true, 'all', ['', 'equals', 3], ['', 'equals', '3'], ['', 'contains', '3']),
  condition(prints('{"id":12345678901234567890}'), true, 'all', ['id', 'above', 1]),
  condition(prints('\n'), false, 'all', ['', 'exists', true]),
  condition(returns([{ notKept: 'too long' }]), FAILS, 'all', ['', 'contains', 1]),
  condition(TOO_LONG, FAILS, 'all', ['a.b', 'exists', true]),
]);

function planned(source: Script, ran: Outcome['ran'] | typeof FAILS): DataflowCase {
  const templates = [step('load', []), subWorkflow('pair', [], [step('inner', [])])];
  return following(source, subWorkflow('plan', ['source'], templates, { plannedBy: 'source' }), ran);
}

const PLANS: readonly DataflowCase[] = Object.freeze([
  planned(
    returns([
      { id: 'a', use: 'load', element: 'x' },
      { id: 'b', use: 'pair', after: ['a'], element: 2 },
      { id: 'c', use: 'pair' },
    ]),
    { 'plan+a': 'x', 'plan+b+inner': 2, 'plan+c+inner': null },
  ),
  planned(
    { result: [{ id: 'a', use: 'pair', element: DATE }], types: { 0: { element: 'Date' } } },
    { 'plan+a+inner': DATE },
  ),
  planned(prints('[{"id":"a","use":"load"}]'), { 'plan+a': null }),
  ...[
    returns({ id: 'a' }),
    returns([{ id: '', use: 'load' }]),
    returns([{ id: 'a', use: 'other' }]),
    returns([{ id: 'a', use: 'load', after: ['a'] }]),
    prints(`[{"id":"a","use":"load","element":${nestedJson(20)}}]`),
    returns(Array.from({ length: 101 }, (_, n) => ({ id: `s${n}`, use: 'load' }))),
    TOO_LONG,
  ].map((source) => planned(source, FAILS)),
]);

/** The expected `ran` value for steps that receive no element. */
export function ranSteps(...paths: readonly string[]): Outcome['ran'] {
  return Object.fromEntries(paths.map((path) => [path, null]));
}

const MANY = Object.freeze(Array.from({ length: 20 }, (_, n) => `s${n}`));
const THOUSAND = over(
  Array.from({ length: 1_000 }, () => 0),
  1,
);

const SHAPES: readonly DataflowCase[] = Object.freeze([
  {
    steps: [
      step('broken', [], work({}, 3)),
      step('blocked', ['broken']),
      step('also-blocked', ['blocked'], { when: 'not-failed' }),
      step('alert', ['broken'], {
        when: 'failed',
        if: { needs: 'all', of: [{ step: 'broken', path: '', operator: 'exists', value: false }] },
      }),
      step('no-alert', ['alert'], { when: 'failed' }),
      step('after-skipped', ['no-alert'], { when: 'not-failed' }),
      step('skipped-too', ['no-alert']),
      step('clean-up', ['also-blocked'], { when: 'always' }),
    ],
    state: 'FAILED',
    ran: ranSteps('broken', 'alert', 'after-skipped', 'clean-up'),
  },
  // This workflow has too many steps to start in one transaction. Its results are also too large for the record of one
  // run.
  {
    steps: MANY.map((id, n) => step(id, [], work({ resultLength: n < 6 ? 30_000 : 1 }))),
    state: 'SUCCEEDED',
    ran: ranSteps(...MANY),
  },
  {
    steps: [
      subWorkflow('inner', [], [step('deep', [], work({ resultDepth: 40 }))]),
      step('then', ['inner'], {
        if: { needs: 'all', of: [{ step: 'inner', path: 'deep', operator: 'exists', value: true }] },
      }),
    ],
    state: 'FAILED',
    ran: ranSteps('inner+deep'),
  },
  { steps: [step('each', [], { ...over(['a', 'b'], 1), ...work({}, 3) })], state: 'FAILED', ran: { 'each+1': 'a' } },
  {
    steps: [
      subWorkflow('routed', [], [step(ON_GPU, [], { route: { labels: ['ssd'] } })], { route: { labels: ['gpu'] } }),
    ],
    state: 'SUCCEEDED',
    ran: ranSteps(`routed+${ON_GPU}`),
  },
  // Four nested loops of 1,000 elements each are too large for the run's record, so the run fails before any step
  // starts.
  {
    steps: [
      subWorkflow(
        'a',
        [],
        [subWorkflow('b', [], [subWorkflow('c', [], [step('d', [], THOUSAND)], THOUSAND)], THOUSAND)],
        THOUSAND,
      ),
    ],
    state: 'FAILED',
    ran: {},
  },
]);

/** Keyed by task id. */
export const DATAFLOW_CASES: Readonly<Record<string, DataflowCase>> = Object.freeze(
  Object.fromEntries(
    Object.entries({ list: LISTS, condition: CONDITIONS, plan: PLANS, shape: SHAPES }).flatMap(([kind, cases]) =>
      cases.map((one, index) => [`${kind}-${index + 1}`, one]),
    ),
  ),
);
