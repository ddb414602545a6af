import { expect, it } from 'vitest';
import { calendar, tasksFrom } from '../../service/definitions/definitions.fixture.js';
import { stepsIn } from '../model/workflow/sub-workflows.js';
import { changedFields } from '../definitions/changed-fields.js';
import { findDefinitionFault } from '../definitions/validate/validate-definition.js';

const read = (fields: string) => tasksFrom(`id: a, schedule: now, ${fields}`)[0]!;
const RUN = 'run: { shell: x }';
const SCRIPT = 'run: { script: { interpreter: js, source: x } }';

it('steps and compensations inherit command options, and their own take precedence', () => {
  const task = read(`env: { A: task, B: task }, cwd: outer, shell: bash, steps: [
    { id: one, ${RUN}, env: { B: step }, cwd: inner, undo: { ${RUN}, env: { C: undo } } },
    { id: two, ${SCRIPT} }, { id: three, run: { function: f } }]`);
  const [one, two, three] = stepsIn(task);
  expect(one!.executor).toEqual({
    kind: 'shell',
    command: 'x',
    env: { A: 'task', B: 'step' },
    cwd: 'inner',
    shell: 'bash',
  });
  expect(one!.undo!.executor).toMatchObject({ env: { A: 'task', B: 'step', C: 'undo' }, cwd: 'inner' });
  expect(two!.executor).toMatchObject({ env: { A: 'task', B: 'task' }, cwd: 'outer' });
  expect(two!.executor).not.toHaveProperty('shell');
  expect(three!.executor).toEqual({ kind: 'function', name: 'f', input: null });
  expect(findDefinitionFault(task, calendar)).toBeUndefined();
});

it('numbers in env keep their spelling', () => {
  expect(read(`${RUN}, env: { A: 3.10, B: 8080, C: true, D: '' }`).executor).toMatchObject({
    env: { A: '3.10', B: '8080', C: 'true', D: '' },
  });
});

it.each([
  `schedule: now, ${RUN}, env: { A: b }`,
  `schedule: now, ${SCRIPT}, stdin: ''`,
  `schedule: now, shards: 2, ${RUN}, cwd: b`,
  `schedule: now, steps: [{ id: s, ${RUN}, undo: { ${RUN}, shell: bash } }]`,
  `schedule: now, run: { function: f }, cwd: b, rollout: { versions: [{ name: v2, weight: 5, ${RUN} }] }`,
  `schedule: manual, ${RUN}`,
  `schedule: { cron: '0 3 * * *' }, enabled: false, ${RUN}`,
  `schedule: { cron: '@every 1h30m' }, ${RUN}`,
])('%s is valid', (fields) => {
  const task = tasksFrom(`id: a, ${fields}`)[0]!;
  expect(findDefinitionFault(task, calendar)).toBeUndefined();
});

it.each([
  [`${RUN}, env: { 'A=hunter2': b }`, 'env: has an invalid name'],
  [`${RUN}, env: [A=hunter2]`, 'env: expected a map'],
  [`${RUN}, env: { A: [hunter2] }`, 'env.A: expected a string'],
  [`${RUN}, env: { A: "hunter2\\0" }`, 'env.A: contains a NUL'],
  [`${RUN}, env: { A: 0123456 }`, 'env.A: YAML would read this as a number'],
  [`${RUN}, env: { ORRERY_TASK: hunter2 }`, 'env.ORRERY_TASK: starts with ORRERY_'],
  [`${RUN}, env: { A: ${'hunter2'.repeat(3000)}, B: ${'hunter2'.repeat(3000)} }`, 'at most 32768'],
  [`${RUN}, cwd: ''`, 'cwd: must be a path'],
  [`${SCRIPT}, shell: bash`, 'shell: applies only to shell commands,'],
  ['run: { function: f }, env: { A: hunter2 }', 'env: applies only to shell commands and scripts'],
  [`${RUN}, enabled: false`, 'enabled: cannot disable a one-off task'],
])('invalid options are rejected without quoting a value (%#)', (fields, message) => {
  expect(() => read(fields)).toThrow(message);
  expect(() => read(fields)).not.toThrow(/hunter2|123456/);
});

it('a changed option is reported by its name', () => {
  const [before, after] = ['env: { A: one, B: b }', 'env: { A: two, B: b }, cwd: c, enabled: false'].map(
    (fields) => tasksFrom(`id: a, schedule: { every: 1h }, ${RUN}, ${fields}`)[0]!,
  );
  expect(changedFields(before!, after!)).toEqual(['enabled', 'env.A', 'cwd']);
});
