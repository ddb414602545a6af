import type { Step } from '../../../../scheduler/model/index.js';
import { over, ranSteps, step, subWorkflow, work, type DataflowCase, type Outcome } from './dataflow-cases.js';

/** A workflow that is retried after it has ended, with the expected outcome of the retry. */
export interface RetryCase extends DataflowCase {
  /** The fixed steps that the retry request supplies. Default: the original steps. */
  readonly fixed?: readonly Step[];
  /** The steps that the retry request names to repeat. */
  readonly repeat?: readonly string[];
  readonly retried: Outcome | 'refused';
}

/**
 * True if a run or step was created by a `retry-run` request. Its definition may then differ from the one that was
 * originally submitted.
 */
export function isRetriedRun(runId: string): boolean {
  return /=(retry|resumed|undoing)-/.test(runId);
}

const BROKEN = 3;

/**
 * Builds a case in which the retry supplies a corrected definition. The retry repairs one step or compensation.
 * `stepsWith` takes the exit code of that work and builds the steps.
 */
function repaired(stepsWith: (exitCode: number) => readonly Step[], ran: Outcome['ran'], retried: Outcome): RetryCase {
  return { steps: stepsWith(BROKEN), state: 'FAILED', ran, fixed: stepsWith(0), retried };
}

function ifSource(value: boolean): Partial<Step> {
  return { if: { needs: 'all', of: [{ step: 'a', path: '', operator: 'exists', value }] } };
}

function chain(exitCode: number): readonly Step[] {
  return [
    step('a', []),
    step('b', ['a'], work({}, exitCode)),
    step('c', ['b']),
    step('clean-up', ['b'], { when: 'always' }),
  ];
}

function saga(undoExitCode: number): readonly Step[] {
  return [
    step('a', [], { undo: work() }),
    subWorkflow(
      'each',
      ['a'],
      [step('b', [], { undo: work() }), step('c', ['b'], { undo: work({}, undoExitCode) })],
      over(['x', 'y'], 1),
    ),
    subWorkflow('inner', ['each'], [step('d', [], { undo: work() })]),
    step('last', ['inner'], work({}, BROKEN)),
  ];
}

const SAGA_DONE = Object.freeze({
  ...ranSteps('a', 'inner+d', 'last'),
  'each+1+b': 'x',
  'each+1+c': 'x',
  'each+2+b': 'y',
  'each+2+c': 'y',
});
const SAGA_HALF_UNDONE = Object.freeze({
  ...SAGA_DONE,
  'inner+d+undo': null,
  'each+1+c+undo': 'x',
  'each+2+c+undo': 'y',
});
const SAGA_REST_UNDONE = Object.freeze({
  'a+undo': null,
  'each+1+b+undo': 'x',
  'each+1+c+undo': 'x',
  'each+2+b+undo': 'y',
  'each+2+c+undo': 'y',
});
const SAGA_UNDONE = Object.freeze({ ...SAGA_HALF_UNDONE, ...SAGA_REST_UNDONE });

/** Keyed by task id. */
export const RETRY_CASES: Readonly<Record<string, RetryCase>> = Object.freeze({
  'retried-chain': {
    ...repaired(chain, ranSteps('a', 'b', 'clean-up'), { state: 'SUCCEEDED', ran: ranSteps('b', 'c', 'clean-up') }),
    repeat: ['clean-up'],
  },
  'repeated-clean-up': {
    steps: chain(BROKEN),
    state: 'FAILED',
    ran: ranSteps('a', 'b', 'clean-up'),
    retried: 'refused',
  },
  'retried-condition': repaired(
    (code) => [
      step('a', []),
      step('changed', ['a'], ifSource(code !== 0)),
      step('same', ['a'], ifSource(true)),
      step('b', [], work({}, code)),
      ...(code === 0 ? [step('added', [])] : []),
    ],
    ranSteps('a', 'b'),
    { state: 'SUCCEEDED', ran: ranSteps('changed', 'b', 'added') },
  ),
  'retried-nested': repaired(
    (code) => [
      subWorkflow('inner', [], [step('a', []), step('b', ['a'], work({}, code))]),
      subWorkflow(
        'each',
        [],
        [
          step('c', []),
          step('d', ['c'], {
            ...work({}, code),
            if: { needs: 'all', of: [{ step: 'each', path: '', operator: 'equals', value: 'y' }] },
          }),
        ],
        over(['x', 'y', 'z'], 1),
      ),
    ],
    { ...ranSteps('inner+a', 'inner+b'), 'each+1+c': 'x', 'each+2+c': 'y', 'each+2+d': 'y' },
    { state: 'SUCCEEDED', ran: { 'inner+b': null, 'each+2+d': 'y', 'each+3+c': 'z' } },
  ),
  'retried-plan': repaired(
    (code) => [
      step(
        'source',
        [],
        work({
          result: [
            { id: 'p', use: 'good' },
            { id: 'q', use: 'bad', after: ['p'] },
          ],
        }),
      ),
      subWorkflow('plan', ['source'], [step('good', []), step('bad', [], work({}, code))], { plannedBy: 'source' }),
    ],
    ranSteps('source', 'plan+p', 'plan+q'),
    { state: 'SUCCEEDED', ran: ranSteps('plan+q') },
  ),
  'retried-shards': {
    ...repaired(
      (code) => [step('a', [], { ...work({}, code), shards: { count: code === 0 ? 3 : 2, atOnce: 1 } })],
      ranSteps('a+1', 'a+2'),
      {
        state: 'SUCCEEDED',
        ran: ranSteps('a+1', 'a+2', 'a+3'),
      },
    ),
    repeat: ['a'],
  },
  'retried-undone-saga': {
    steps: saga(0),
    state: 'FAILED',
    ran: SAGA_UNDONE,
    repeat: ['last'],
    retried: { state: 'FAILED', ran: SAGA_UNDONE },
  },
  'retried-compensation': repaired(saga, SAGA_HALF_UNDONE, { state: 'FAILED', ran: SAGA_REST_UNDONE }),
  'forgotten-compensation': {
    steps: saga(BROKEN),
    state: 'FAILED',
    ran: SAGA_HALF_UNDONE,
    fixed: [step('a', [])],
    retried: 'refused',
  },
  'moved-compensation': {
    steps: saga(BROKEN),
    state: 'FAILED',
    ran: SAGA_HALF_UNDONE,
    fixed: saga(0).map((one) => (one.forEach ? { ...one, ...over(['y', 'x']) } : one)),
    retried: 'refused',
  },
  'retried-success': { steps: [step('a', [])], state: 'SUCCEEDED', ran: ranSteps('a'), retried: 'refused' },
});
