import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { done, DrivenRun, failed, flowOf, wrote } from '../../service/node/driven-run.fixture.js';
import { stepsToRetry } from './retry.js';

const flow = flowOf(`steps: [{ id: plan, RUN },
  { id: do, after: plan, plannedBy: plan, steps: [{ id: copy, RUN }, { id: lock, RUN, UNDO }] }]`);

function following(plan: unknown): DrivenRun {
  const driven = new DrivenRun(flow);
  driven.move({ plan: wrote(JSON.stringify(plan)) });
  return driven;
}

test('planned steps run in order with their elements, and are compensated and retried like other steps', () => {
  const driven = following([
    { id: 'c', use: 'copy', after: ['b'] },
    { id: 'b', use: 'lock', after: ['a'] },
    { id: 'a', use: 'copy', element: '$(date)' },
  ]);
  expect(driven.open.get('do+a')).toMatchObject({ element: '$(date)', task: { executor: { command: 'work' } } });
  const names = driven.finish((name) => (name === 'do+c' ? failed() : done()));
  expect(names).toEqual([['do+a'], ['do+b'], ['do+c'], ['do+b+undo']]);
  expect(new DrivenRun(flow, { steps: stepsToRetry(flow, driven.run.steps!) }).finish()).toEqual([['do+b'], ['do+c']]);
  expect(following([]).run.state).toBe('SUCCEEDED');
});

const copy = { id: 'a', use: 'copy' };

test.each<[string, unknown]>([
  ['plan: expected an array', 'text'],
  ['plan[0].run: unknown field', [{ ...copy, run: { shell: 'date' } }]],
  ['there is no step "drop"; there are copy, lock', [{ ...copy, use: 'drop' }]],
  ['"a+b" is not a valid id', [{ ...copy, id: 'a+b' }]],
  ['"plan" would hide', [{ ...copy, id: 'plan' }]],
  ['is already the id', [copy, copy]],
  [
    'a waits for b waits for a',
    [
      { ...copy, after: ['b'] },
      { ...copy, id: 'b', after: ['a'] },
    ],
  ],
  ['101 steps; at most 100', Array.from({ length: 101 }, (_, n) => ({ ...copy, id: `s${n}` }))],
  ['more than 16 levels', [{ ...copy, element: JSON.parse('['.repeat(17) + ']'.repeat(17)) as unknown }]],
])('rejects an invalid plan as a whole: %s', (reason, plan) => {
  const driven = following(plan);
  expect([driven.open.size, driven.reason]).toEqual([0, expect.stringContaining(reason)]);
});

test('for any plan, the run ends and executes only templates from its definition', async () => {
  const name = fc.oneof({ arbitrary: fc.constantFrom('a', 'b', 'copy', 'undo', '1'), weight: 5 }, fc.string());
  const fields = {
    id: name,
    use: fc.constantFrom('copy', 'lock', 'toString'),
    after: fc.array(name, { maxLength: 1 }),
    element: fc.jsonValue(),
  };
  const plans = fc.oneof(
    fc.jsonValue(),
    fc.array(fc.record(fields, { requiredKeys: ['id', 'use'] }), { maxLength: 3 }),
  );
  await fc.assert(
    fc.property(plans, (plan) => {
      const driven = following(plan);
      driven.finish((step) => {
        expect(driven.open.get(step)?.task.executor).toEqual({ kind: 'shell', command: 'work' });
        return done();
      });
      expect(driven.run.state).not.toBe('RUNNING');
    }),
  );
});
