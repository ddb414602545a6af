import { expect, test } from 'vitest';
import { done, DrivenRun, failed, flowOf, wrote } from '../../service/node/driven-run.fixture.js';
import type { StepEnd } from '../model/workflow/steps.js';

test.each<[string, StepEnd, string]>([
  ['{ step: a, equals: full }', wrote('full\n'), 'RUNNING'],
  ['[{ step: a, equals: 3 }, { step: a, equals: "3" }]', wrote('3\n'), 'RUNNING'],
  ['{ step: a, equals: "3" }', done(3), 'SKIPPED'],
  ['{ step: a, path: rows.1.price, above: 2.5 }', wrote('{"rows":[0,{"price":3}]}'), 'RUNNING'],
  ['{ step: a, path: inner.count, below: 3 }', done({ inner: wrote('{"count":3}').result }), 'SKIPPED'],
  ['{ step: a, path: length, equals: 0 }', done([]), 'RUNNING'],
  ['{ step: a, path: constructor, exists: true }', done({}), 'SKIPPED'],
  ['{ step: a, exists: false }', wrote('\n'), 'RUNNING'],
  ['{ step: a, in: [1, { b: 2 }] }', done({ b: 2 }), 'RUNNING'],
  ['{ step: a, contains: ell }', wrote('hello'), 'RUNNING'],
  ['{ step: a, contains: ell }', done(['hello']), 'SKIPPED'],
  ...['equals: 1', 'notEquals: 1', 'in: [1]', 'contains: 1'].map((operator): [string, StepEnd, string] => [
    `{ step: a, path: totl, ${operator} }`,
    done({ total: 1 }),
    'FAILED',
  ]),
  ['{ any: [{ step: a, path: tip, exists: false }, { step: a, path: tip, notEquals: 1 }] }', done({}), 'RUNNING'],
  ['{ step: a, path: total, notEquals: 1 }', failed(), 'RUNNING'],
  ['{ step: a, equals: null }', failed(), 'SKIPPED'],
  ['[{ step: a, above: 1 }, { step: a, below: 2 }]', done(2), 'SKIPPED'],
  ['{ any: [{ step: a, above: 1 }, { step: a, equals: many }] }', done('many'), 'RUNNING'],
  ['{ step: a, above: 1 }', done('many'), 'FAILED'],
  ['{ step: a, path: totl, above: 1 }', done({ total: 5 }), 'FAILED'],
  ['[{ step: a, path: tip, exists: true }, { step: a, path: tip, below: 1 }]', done({}), 'SKIPPED'],
  ['{ step: a, above: 1 }', failed(), 'SKIPPED'],
  ['{ step: a, notEquals: 1 }', done({ notKept: 'too long' }), 'FAILED'],
  ['{ step: a, contains: FULL }', done({ n1: 'FULL' }), 'FAILED'],
  ['{ step: a, contains: FULL }', done(['fine', { notKept: 'too long' }]), 'FAILED'],
  ['{ step: a, contains: FULL }', done(['FULL', { notKept: 'too long' }]), 'RUNNING'],
  ['{ step: a, contains: error }', wrote('[9 bytes left out]\nfine'), 'FAILED'],
])('if: %s after %j is %s', (condition, end, state) => {
  const driven = new DrivenRun(
    flowOf(`steps: [{ id: a, RUN }, { id: b, after: a, when: always, if: ${condition}, RUN }]`),
  );
  driven.move({ a: end });
  expect(driven.run.steps?.[1]?.state).toBe(state);
});

test('skips the steps after a skipped step, and joins branches unless one has failed', () => {
  const flow = flowOf(`steps: [{ id: a, RUN },
    { id: large, after: a, if: { step: a, above: 9 }, RUN }, { id: more, after: large, RUN },
    { id: small, after: a, if: { step: a, below: 10 }, RUN },
    { id: join, after: [more, small], when: not-failed, RUN }]`);
  expect(new DrivenRun(flow).finish(() => done(1)).flat()).toEqual(['a', 'small', 'join']);
  expect(new DrivenRun(flow).finish((name) => (name === 'a' ? done(10) : failed())).flat()).toEqual(['a', 'large']);
});
