import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { findDefinitionFault } from '../definitions/validate/validate-definition.js';
import { GRPC_FIELDS, SCRIPT_FIELDS } from './read-executor.js';
import { readDefinitions } from './read-definitions.js';
import type { SourceNode } from './source.js';

const calendar = createCalendar();
const script = { interpreter: 'python', source: 'print(1)' };
const grpc = { target: 'grpc://127.0.0.1:7', method: 'shop.Billing/Charge' };

function nodeOf(value: unknown): SourceNode {
  const at = { line: 1, column: 1 };
  if (Array.isArray(value)) return { kind: 'list', at, items: value.map(nodeOf) };
  if (typeof value !== 'object' || value === null) return { kind: 'scalar', at, value: value as string };
  return {
    kind: 'map',
    at,
    entries: Object.entries(value).map(([key, one]) => ({ key, keyAt: at, value: nodeOf(one) })),
  };
}

const read = (work: object) =>
  readDefinitions('f', nodeOf({ tasks: [{ id: 'a', schedule: 'now', ...work }] }), calendar);

it.each([{ run: { script } }, { run: { grpc } }, { run: { shell: 'x' }, heartbeat: '1s' }])(
  '%j is valid, also as a step or a compensation',
  (work) => {
    const forms = [work, { steps: [{ id: 's', ...work }] }, { steps: [{ id: 's', run: { shell: 'x' }, undo: work }] }];
    for (const form of forms) expect(read(form)).toMatchObject({ tasks: [{}], faults: [] });
  },
);

it.each([
  [{ run: { script: { ...script, interpreter: '/bin/sh' } } }, 'run.script.interpreter'],
  [{ run: { script: { ...script, source: '' } } }, 'run.script.source'],
  [{ run: { script: { ...script, args: [1] } } }, 'run.script.args[0]'],
  [{ run: { script, shell: 'x' } }, 'run'],
  [{ run: { grpc: { ...grpc, target: 'grpc://127.0.0.1:65536' } } }, 'run.grpc.target'],
  [{ run: { grpc: { ...grpc, method: 'Charge' } } }, 'run.grpc.method'],
  [{ run: { grpc: { ...grpc, request: [] } } }, 'run.grpc.request'],
  [{ run: { grpc: { ...grpc, metadata: { 'orrery-fencing-token': '9' } } } }, 'run.grpc.metadata'],
  [{ run: { grpc: { ...grpc, done: 'FINE' } } }, 'run.grpc.done'],
  [{ run: { grpc }, heartbeat: '1s' }, 'heartbeat'],
  [{ run: { script }, heartbeat: '1ms' }, 'heartbeat'],
])('%j has one error, at %s', (work, field) => {
  expect(read(work).faults).toMatchObject([{ field: `tasks[0].${field}` }]);
});

it('any value in a field is either reported or accepted by the validator', async () => {
  const value = fc.oneof(fc.jsonValue({ maxDepth: 2 }), fc.array(fc.string()), fc.dictionary(fc.string(), fc.string()));
  const runs = fc.oneof(
    fc.tuple(fc.constantFrom(...SCRIPT_FIELDS), value).map(([name, one]) => ({ script: { ...script, [name]: one } })),
    fc.tuple(fc.constantFrom(...GRPC_FIELDS), value).map(([name, one]) => ({ grpc: { ...grpc, [name]: one } })),
  );
  await fc.assert(
    fc.property(runs, (run) => {
      const { tasks, faults } = read({ run });
      expect(tasks.map((task) => findDefinitionFault(task, calendar))).toEqual(faults.length > 0 ? [] : [undefined]);
    }),
  );
});
