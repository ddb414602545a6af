import { expect, test } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { parseYamlText, toSourceNode } from '../../service/parsing/yaml-text.js';
import { findDefinitionFault } from '../definitions/validate/validate-definition.js';
import { readDefinitions, type DefinitionsRead } from './read-definitions.js';
import type { Step, TaskDefinition, Work } from '../model/task.js';
import { formatFault } from './source.js';

const calendar = createCalendar();

function read(steps: string, more = ''): DefinitionsRead {
  const text = `tasks:\n  - id: flow\n    schedule: now\n${more}    steps:\n${steps}`;
  return readDefinitions('tasks.yaml', toSourceNode(parseYamlText('tasks.yaml', text)), calendar);
}

function errorsOf(steps: string, more = ''): string[] {
  return read(steps, more).faults.map(formatFault);
}

const RUN = "run: { shell: 'true' }";

test('steps have the fields of tasks, and the workflow has one timeout', () => {
  const { tasks, faults } = read(
    `      - { id: a, ${RUN}, timeout: 5s, retry: { maxAttempts: 2 } }
      - { id: b, after: a, run: { function: count, input: 1 } }
      - { id: c, after: [a, b], when: failed, run: { http: 'http://127.0.0.1/' } }
`,
    '    timeout: 30d\n',
  );
  expect(faults).toEqual([]);
  const [task] = tasks as readonly [TaskDefinition];
  expect(task).toMatchObject({ timeoutMs: 30 * 86_400_000, retry: { maxAttempts: 1 }, executor: { kind: 'workflow' } });
  expect(task.executor).toMatchObject({
    steps: [
      { id: 'a', after: [], when: 'succeeded', timeoutMs: 5_000, retry: { maxAttempts: 2 } },
      { id: 'b', after: ['a'], executor: { kind: 'function', name: 'count', input: 1 } },
      { id: 'c', after: ['a', 'b'], when: 'failed', executor: { kind: 'http' } },
    ],
  });
  expect(findDefinitionFault(task, calendar)).toBeUndefined();
});

test.each([
  [
    'a cycle of steps',
    [`{ id: a, after: c, ${RUN} }`, `{ id: b, after: a, ${RUN} }`, `{ id: c, after: b, ${RUN} }`],
    '5:25: tasks[0].steps[0].after: the steps form a cycle: a waits for c waits for b waits for a; remove one of these dependencies',
  ],
  [
    'an unknown step',
    [`{ id: a, ${RUN} }`, `{ id: b, after: [a, z], ${RUN} }`],
    '6:29: tasks[0].steps[1].after[1]: there is no step "z"; use one of a',
  ],
  [
    'a duplicate id',
    [`{ id: a, ${RUN} }`, `{ id: a, ${RUN} }`],
    '6:15: tasks[0].steps[1].id: "a" is already the id of another step; use another id',
  ],
  [
    'a pair of ids with the same environment variable',
    [`{ id: a-b, ${RUN} }`, `{ id: a.b, ${RUN} }`],
    '6:15: tasks[0].steps[1].id: "a.b" and "a-b" would get the same environment variable names; use another id',
  ],
  [
    'a step after itself',
    [`{ id: a, after: a, ${RUN} }`],
    '5:25: tasks[0].steps[0].after: a step cannot come after itself; remove this entry',
  ],
  [
    '"when" without "after"',
    [`{ id: a, when: failed, ${RUN} }`],
    '5:24: tasks[0].steps[0].when: depends on the outcome of earlier steps; list them under "after"',
  ],
  [
    'a step without work',
    ['{ id: a }'],
    '5:9: tasks[0].steps[0]: "run" is missing; write { shell: "a command" }, { function: name } or { http: url }',
  ],
])('rejects %s, with a position and a remedy', (_what, steps, problem) => {
  expect(errorsOf(steps.map((step) => `      - ${step}\n`).join(''))).toEqual([`tasks.yaml:${problem}`]);
});

test('rejects a per-step field on the workflow itself', () => {
  expect(errorsOf(`      - { id: a, ${RUN} }\n`, '    retry: { maxAttempts: 3 }\n')).toEqual([
    'tasks.yaml:4:12: tasks[0].retry: cannot be combined with "steps"; set it on the individual steps',
  ]);
});

test('rejects overlap: cancel-running for a workflow', () => {
  const steps = `    steps: [{ id: a, ${RUN} }]\n`;
  const text = `tasks:\n  - id: flow\n    schedule: { cron: '@daily', overlap: cancel-running }\n${steps}`;
  const { faults } = readDefinitions('tasks.yaml', toSourceNode(parseYamlText('tasks.yaml', text)), calendar);
  expect(faults.map(formatFault)).toEqual([
    'tasks.yaml:3:15: tasks[0].schedule.overlap: cancel-running cannot detect when all steps of a workflow have stopped; use replace or queue-one',
  ]);
});

test('a step can be a point of no return, but a sub-workflow cannot', () => {
  const { tasks, faults } = read(`      - { id: a, ${RUN}, undo: impossible }\n`);
  expect([faults, tasks[0]?.executor]).toMatchObject([[], { steps: [{ isFinal: true }] }]);
  expect(errorsOf(`      - { id: a, steps: [{ id: b, ${RUN} }], undo: impossible }\n`)).toEqual([
    expect.stringContaining('set it on the individual steps'),
  ]);
});

test('a step can have a compensation with its own retries', () => {
  const { tasks, faults } = read(`      - { id: a, ${RUN}, undo: { ${RUN}, retry: { maxAttempts: 9 } } }\n`);
  expect(faults).toEqual([]);
  expect(tasks[0]?.executor).toMatchObject({
    steps: [{ undo: { executor: { kind: 'shell' }, retry: { maxAttempts: 9 } } }],
  });
  expect(errorsOf(`      - { id: a, ${RUN}, undo: { shell: 'true' } }\n`)).toEqual([
    expect.stringContaining('tasks[0].steps[0].undo: "run" is missing; write { shell: "a command" }'),
  ]);
});

test('forEach takes a literal list or the result of an earlier step', () => {
  const { tasks, faults } = read(
    `      - { id: a, forEach: [x, 2], ${RUN} }
      - { id: b, after: a, forEach: a, ${RUN} }
      - { id: c, after: b, forEach: { of: b, atOnce: 3 }, ${RUN} }
`,
  );
  expect(faults).toEqual([]);
  expect(tasks[0]?.executor).toMatchObject({
    steps: [
      { forEach: { step: '', list: ['x', 2], atOnce: 10 } },
      { forEach: { step: 'a', list: [], atOnce: 10 } },
      { forEach: { step: 'b', list: [], atOnce: 3 } },
    ],
  });
  expect(findDefinitionFault(tasks[0]!, calendar)).toBeUndefined();
});

test('forEach takes a path into a result', () => {
  const steps = (forEach: string): string =>
    `      - { id: a, ${RUN} }\n      - { id: b, after: a, forEach: ${forEach}, ${RUN} }\n`;
  const [task] = read(steps('{ of: a, path: data.items }')).tasks;
  expect(task?.executor).toMatchObject({ steps: [{}, { forEach: { step: 'a', path: 'data.items' } }] });
  expect(errorsOf(steps('a.data.items')).join()).toContain('write { of: a, path: data.items }');
  expect(errorsOf(steps('{ of: a, path: data..items }')).join()).toContain('path: must be names and indexes');
  expect(errorsOf(steps('{ of: [1], path: items }')).join()).toContain('path: applies only to the result of a step');
});

test.each([
  [
    'a step that is not in "after"',
    'forEach: z',
    '5:27: tasks[0].steps[0].forEach: uses the result of "z"; add that step to "after"',
  ],
  [
    'empty',
    "forEach: ''",
    'tasks[0].steps[0].forEach: is empty; name a step whose result is a list, or write the list',
  ],
  [
    'a missing list',
    'forEach: { atOnce: 3 }',
    'tasks[0].steps[0].forEach: "of" is missing; name a step whose result is a list',
  ],
  [
    'too high a concurrency',
    'forEach: { of: [1], atOnce: 101 }',
    'atOnce: 101 is out of range; the allowed range is 1 to 100',
  ],
  ['too many elements', `forEach: [${'1,'.repeat(1_100)}]`, 'tasks[0].steps[0].forEach'],
  [
    'combined with undo',
    `forEach: [1], undo: { ${RUN} }`,
    'tasks[0].steps[0].undo: cannot be combined with "forEach"; move "run" and "undo" into a nested step',
  ],
])('rejects an invalid forEach, with a position and a remedy: %s', (_what, field, problem) => {
  expect(errorsOf(`      - { id: a, ${field}, ${RUN} }\n`).join()).toContain(problem);
});

test('rejects overlap: replace for a workflow with compensations', () => {
  const steps = `    steps: [{ id: a, ${RUN}, undo: { ${RUN} } }]\n`;
  const text = `tasks:\n  - id: flow\n    schedule: { cron: '@daily', overlap: replace }\n${steps}`;
  const { faults } = readDefinitions('tasks.yaml', toSourceNode(parseYamlText('tasks.yaml', text)), calendar);
  expect(faults.map(formatFault)).toEqual([
    'tasks.yaml:3:15: tasks[0].schedule.overlap: a run must finish its "undo" steps before the next run starts; use queue-one or skip',
  ]);
});

test('the validator applies the same rules to definitions given as data', () => {
  const [task] = read(`      - { id: a, ${RUN} }\n      - { id: b, after: a, ${RUN} }\n`).tasks as [TaskDefinition];
  const steps = (task.executor.kind === 'workflow' ? task.executor.steps : []) as readonly [Step & Work, Step];
  const errorOf = (changed: readonly Step[]): string | undefined =>
    findDefinitionFault({ ...task, executor: { kind: 'workflow', steps: changed } }, calendar);
  expect(errorOf([{ ...steps[0], after: ['b'] }, steps[1]])).toContain(
    'executor.steps[0].after: the steps form a cycle: a waits for b',
  );
  expect(errorOf([{ ...steps[0], id: 'a/b' }])).toContain('executor.steps[0].id: "a/b" is not a valid id');
  expect(errorOf([{ ...steps[0], id: '' }])).toContain('executor.steps[0].id');
  expect(errorOf([{ ...steps[0], timeoutMs: 0 }])).toContain('executor.steps[0].timeoutMs');
  expect(errorOf([{ ...steps[0], executor: { kind: 'shell', command: '' } }])).toContain('executor.steps[0].executor');
  expect(errorOf([{ ...steps[0], undo: { ...steps[0], timeoutMs: 0 } }])).toContain('task.executor.steps');
  const { executor, retry, leaseMs, simulate } = steps[0];
  const undo = { executor, retry, timeoutMs: 0, leaseMs, simulate };
  expect(errorOf([{ ...steps[0], undo }])).toContain('executor.steps[0].undo.timeoutMs');
  const forEach = { step: '', list: Array.from({ length: 1_001 }, () => 1), atOnce: 1 };
  expect(errorOf([{ ...steps[0], forEach }])).toContain('1001 elements; at most 1000 are allowed');
  expect(errorOf([])).toContain('is empty; add at least one step');
  const wide = { ...steps[0], executor: { kind: 'function', name: 'f', input: 'x'.repeat(200_000) } } as const;
  expect(errorOf([wide])).toContain('and the limit is 400000 bytes');
  expect(findDefinitionFault({ ...task, retry: { ...task.retry, maxAttempts: 2 } }, calendar)).toContain('maxAttempts');
});

test('rejects a number in a forEach list that would not keep its spelling', () => {
  expect(errorsOf(`      - { id: a, ${RUN}, forEach: [3.9, 3.10, '3.20', 1e3] }\n`)).toEqual([
    expect.stringContaining('forEach: 3.10 would become 3.1; put it in quotes'),
    expect.stringContaining('forEach: 1e3 would become 1000'),
  ]);
});
