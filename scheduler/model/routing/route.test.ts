import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { taskOf } from '../../single-node.fixture.js';
import { namespaceOf } from '../namespaces/names.js';
import { findDefinitionFault } from '../../definitions/validate/validate-definition.js';
import { readJson } from '../../task-files/json.js';
import { readDefinitions, type DefinitionsRead } from '../../task-files/read-definitions.js';

const calendar = createCalendar();

function read(task: object, file: object = {}): DefinitionsRead {
  const tasks = [{ id: 'report', schedule: 'now', run: { function: 'f' }, ...task }];
  const json = readJson('tasks.json', JSON.stringify({ ...file, tasks }));
  if (!json.ok) throw new Error('the test produced invalid JSON');
  return readDefinitions('tasks.json', json.node, calendar);
}

const text = fc.oneof(fc.stringMatching(/^[a-z]{1,40}([=:][a-z]{1,40})?$/), fc.string());

test('the file reader and the validator accept the same routes', async () => {
  const routes = fc.record(
    { labels: fc.array(text, { maxLength: 2 }), queue: text, node: text, shard: text },
    { requiredKeys: [] },
  );
  await fc.assert(
    fc.property(routes, (drawn) => {
      const route = { ...drawn };
      const isTaken = findDefinitionFault({ ...taskOf('report'), route }, calendar) === undefined;
      expect(read({ route }).tasks[0]?.route).toEqual(isTaken ? route : undefined);
    }),
  );
});

test('any route, id and namespace yield either an error or a valid task in that namespace', async () => {
  const route = fc.oneof(
    fc.constant(undefined),
    fc.dictionary(fc.constantFrom('labels', 'shard'), fc.jsonValue({ maxDepth: 2 })),
  );
  await fc.assert(
    fc.property(fc.record({ id: text, route }), text, (task, namespace) => {
      const { tasks, faults } = read({ ...task, limit: { atOnce: 1 } }, { namespace });
      const checked = tasks.map((one) => [findDefinitionFault(one, calendar), namespaceOf(one.id)]);
      expect(checked).toEqual(faults.length > 0 ? [] : [[undefined, namespace]]);
    }),
    { numRuns: 500 },
  );
});

test.each([
  [{ route: { labels: 'gpu' } }, 'route.labels', 'write a list'],
  [{ route: { labels: ['gpu', 'a b'] } }, 'route.labels[1]', 'name or name=value'],
  [{ route: { labels: Array(17).fill('a') } }, 'route.labels', 'at most 16'],
  [{ route: { shard: 7 } }, 'route.shard', 'put it in quotes'],
  [{ id: 'zeta:report' }, 'id', "is not in this file's namespace, acme"],
  [{ id: 'x'.repeat(60) }, 'id', 'including its namespace'],
  [{ limit: { key: 'x'.repeat(1_025), atOnce: 1 } }, 'limit.key', 'at most 1024'],
])('%j has one error, at its field', (task, field, remedy) => {
  expect(read(task, { namespace: 'acme' }).faults).toMatchObject([
    { field: `tasks[0].${field}`, message: expect.stringContaining(remedy) },
  ]);
});

test("a colon in a key is not a namespace, and a tenant cannot use another tenant's limit", () => {
  expect(['report~acme:1', 'report=acme:1', 'acme:report~zeta:1'].map(namespaceOf)).toEqual(['', '', 'acme']);
  const task = { ...taskOf('acme:report'), limit: { key: 'zeta:crm', atOnce: 1 } };
  expect(findDefinitionFault(task, calendar)).toContain('write acme:zeta:crm');
});
