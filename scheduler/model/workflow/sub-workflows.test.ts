import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { flowOf, readFlow } from '../../../service/node/driven-run.fixture.js';
import { findDefinitionFault } from '../../definitions/validate/validate-definition.js';
import { fannedOut } from './fan-out.js';
import { findFieldNeedingDispatcher } from '../../definitions/dispatcher-fields.js';
import { formatFault } from '../../task-files/source.js';
import type { TaskDefinition } from '../task.js';

const calendar = createCalendar();
const second = (fields: string): string => `steps: [{ id: a, RUN }, { id: b, after: a, ${fields} }]`;
const nested = (depth: number): string => (depth === 0 ? 'RUN' : `steps: [{ id: s, ${nested(depth - 1)} }]`);

test.each([
  nested(4),
  'shards: 2, RUN',
  'broadcast: true, RUN',
  second('when: not-failed, RUN'),
  second('route: { node: n1 }, RUN'),
  second('if: { step: a, exists: true }, RUN'),
])('is valid, and needs a dispatcher: %s', (fields) => {
  const task = flowOf(fields);
  expect([findDefinitionFault(task, calendar), findFieldNeedingDispatcher(task)]).toEqual([
    undefined,
    expect.any(String),
  ]);
});

test.each([
  ['steps[0].steps: workflows can be nested at most 4 levels deep', nested(5)],
  ['workflows can be nested at most 4 levels deep', `shards: 2, ${nested(4)}`],
  ['tasks[0].shards: 1001 is out of range', 'shards: 1001, RUN'],
  ['tasks[0].broadcast: a step can have only one of', 'shards: 2, broadcast: true, RUN'],
  ['broadcast: cannot be combined with "undo"', 'broadcast: true, steps: [{ id: a, RUN, UNDO }]'],
  ['undo: cannot be combined with "steps"', second(`UNDO, ${nested(1)}`)],
  ['steps[1].steps[0].id: "a" would hide', second('steps: [{ id: a, RUN }]')],
  ['steps[1].steps[0].after: there is no step "a"', second('steps: [{ id: c, after: a, RUN }]')],
  ['if: uses the result of "c"', second('if: { step: c, equals: 1 }, RUN')],
  ['if: needs exactly one of equals', second('if: { step: a, above: 1, below: 3 }, RUN')],
  ['if: above: give a number', second('if: { step: a, above: many }, RUN')],
  ['if: expected a map with the fields step, path', second('if: a > 3, RUN')],
  ['plannedBy: needs "steps" for the plan', second('plannedBy: a, RUN')],
  ['remove "after" from d', second('plannedBy: a, steps: [{ id: c, RUN }, { id: d, after: c, RUN }]')],
])('rejects with a position and a remedy: %s', (problem, fields) => {
  expect(readFlow(fields).faults.map(formatFault).join('\n')).toContain(problem);
});

test('the validator applies the same rules at any depth', () => {
  const deep = flowOf(nested(4));
  expect(findDefinitionFault({ ...deep, ...fannedOut(deep, { shards: { count: 1, atOnce: 1 } }) }, calendar)).toContain(
    'nested at most 4 levels deep',
  );
  const empty = JSON.parse(JSON.stringify(deep).replace('"work"', '""')) as TaskDefinition;
  expect(findDefinitionFault(empty, calendar)).toContain(
    `${'executor.steps[0].'.repeat(4)}executor: the command or function name must have`,
  );
});

test("any value in a step's fields is either reported or accepted by the validator", async () => {
  const names = fc.constantFrom('step', 'path', 'equals', 'in', 'above', 'any', 'count', 'atOnce', 'grace');
  const leaf = fc.oneof(fc.constantFrom('a', '', '5s', 2, true), fc.jsonValue({ maxDepth: 1 }));
  const value = fc.oneof(
    leaf,
    fc.dictionary(names, leaf, { maxKeys: 2 }),
    fc.tuple(names, leaf).map(([name, given]) => ({ step: 'a', [name]: given })),
  );
  await fc.assert(
    fc.property(fc.constantFrom('if', 'shards', 'broadcast', 'plannedBy'), value, (field, given) => {
      const written = JSON.stringify(given);
      fc.pre(!/RUN|UNDO|__proto__/.test(written));
      const { tasks, faults } = readFlow(second(`${field}: ${written}, ${nested(1)}`));
      if (tasks[0] === undefined) expect(faults[0]?.field).toContain(`steps[1].${field}`);
      else expect(findDefinitionFault(tasks[0], calendar)).toBeUndefined();
    }),
  );
});
