import Ajv from 'ajv';
import { assert, describe, expect, test } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { formatDuration } from '../../../runtime/parsing/duration.js';
import { readJson } from '../../../scheduler/task-files/json.js';
import { findDefinitionFault, readDefinitions, type TaskDefinition } from '../../../scheduler/index.js';
import { fieldValues, fileNameOf, type FieldGroup, type FieldSpec } from '../../../scheduler/model/field-spec.js';
import { FIELDS, HASHES } from '../../../scheduler/model/fields.js';
import { LIMITS, ROLLOUT_LIMITS } from '../../../scheduler/model/limits.js';
import { fannedOut, type FanOut } from '../../../scheduler/model/workflow/fan-out.js';
import { packRun, unpackRun } from '../../../scheduler/store/packed-run.js';
import { newRun } from '../../../scheduler/model/run/run.js';
import {
  checkedOptions,
  cronOf,
  definitionOf,
  scheduleOfSubmission,
  type TaskOptions,
} from '../../../tasks/task-options.js';
import { broadcastOf, shardsOf } from '../../../tasks/workflows/fan-out.js';
import { definitionsSchema } from './definitions-schema.js';

type Values = Readonly<Record<string, unknown>>;

/**
 * Task fields can appear in three places: a definitions file, a stored definition and the library's options. This
 * describes how one group of fields is written in each place.
 */
interface Usage {
  readonly file: (values: Values) => object;
  /** The path of the group in the stored definition. */
  readonly path: string;
  /** Absent if `task-options.ts` does not handle the group. */
  readonly library?: (values: Values) => TaskDefinition;
  /**
   * Some fields constrain each other, such as a minimum and a maximum duration. This function returns values for the
   * other fields. Those values leave the field `name` free to use its whole range.
   */
  readonly others?: (name: string) => Values;
}

const calendar = createCalendar();
const schemaText = definitionsSchema();
const matchesSchema = new Ajv().compile(JSON.parse(schemaText) as object);
const run = { shell: 'true' };

const define = (options: Values, schedule: TaskDefinition['schedule'] = { kind: 'now' }): TaskDefinition =>
  definitionOf('a', 'a', { value: null }, schedule, checkedOptions(options as TaskOptions), 'key');
const fanOut = (shape: FanOut): TaskDefinition => ({ ...define({}), ...fannedOut(define({}), shape) });
const inStep = (step: object): object => ({
  run: undefined,
  steps: [
    { id: 'a', run },
    { id: 'b', after: 'a', run, ...step },
  ],
});
const inRollout = (version: Values, rest: Values = {}, work: object = run): Values => ({
  rollout: { versions: [{ name: 'v2', run: work, weight: 1, ...version }], ...rest },
});
const under = (wrap: (values: Values) => Values, path: string): Usage => ({
  file: wrap,
  path,
  library: (values) => define(wrap(values)),
});

const USAGES: Record<keyof typeof FIELDS, Usage> = {
  about: { file: (values) => values, path: '' },
  task: {
    file: (values) => ({ dedupeKey: 'key', ...values }),
    path: '',
    library: define,
    others: (name) => ({ fairnessWeight: { fairnessKey: 'key' }, debounceMaxWaitMs: { debounceMs: 1 } })[name] ?? {},
  },
  work: under((values) => values, ''),
  workflow: { file: (values) => ({ ...inStep({}), ...values }), path: '' },
  retry: { ...under((retry) => ({ retry }), 'retry'), others: (name) => (name === 'maxMs' ? { initialMs: 1 } : {}) },
  simulate: {
    file: (simulate) => ({ simulate }),
    path: 'simulate',
    others: (name) => (name === 'minDurationMs' ? { maxDurationMs: LIMITS.simulatedDurationMs } : { minDurationMs: 0 }),
  },
  delay: {
    file: (schedule) => ({ schedule }),
    path: 'schedule',
    library: (values) => define({}, scheduleOfSubmission(values, 0)),
  },
  cron: {
    file: (values) => ({ schedule: { cron: '@daily', ...values } }),
    path: 'schedule',
    library: (values) => define({}, cronOf({ cron: '@daily', ...values })),
  },
  step: { file: inStep, path: 'executor.steps.1' },
  forEach: { file: (values) => inStep({ forEach: { of: 'a', ...values } }), path: 'executor.steps.1.forEach' },
  shards: {
    file: (shards) => ({ shards }),
    path: 'executor.steps.0.shards',
    library: (values) => fanOut(shardsOf({ count: 1, ...values })),
    others: () => ({ count: 1 }),
  },
  broadcast: {
    file: (broadcast) => ({ broadcast }),
    path: 'executor.steps.0.broadcast',
    library: (values) => fanOut(broadcastOf(values)[0]),
  },
  limit: { ...under((limit) => ({ limit }), 'limit'), others: () => ({ starts: 1, perMs: 1_000 }) },
  breaker: {
    file: (breaker) => ({ limit: { breaker } }),
    path: 'limit.breaker',
    library: (values) => define({ limit: { breaker: { ...fieldValues(FIELDS.breaker), ...values } } }),
  },
  retryBudget: {
    file: (retryBudget) => ({ limit: { retryBudget } }),
    path: 'limit.retryBudget',
    library: (values) => define({ limit: { retryBudget: { ...fieldValues(FIELDS.retryBudget), ...values } } }),
  },
  version: {
    file: inRollout,
    path: 'rollout.versions.0',
    library: (values) => define(inRollout(values, {}, { name: 'b' })),
  },
  hash: {
    file: (values) => inRollout({ hash: { of: 'user', ...values } }),
    path: 'rollout.versions.0.hash',
    library: (values) => define(inRollout({ hash: { of: 'user', ...values } }, {}, { name: 'b' })),
    others: () => ({ to: HASHES - 1 }),
  },
  rollBack: {
    file: (rollBack) => inRollout({}, { rollBack }),
    path: 'rollout.rollBack',
    library: (rollBack) => define(inRollout({}, { rollBack }, { name: 'b' })),
    others: () => ({ window: ROLLOUT_LIMITS.window, failures: 1, slow: 1, slowerThanMs: 1 }),
  },
};

/** The values at the bounds of a field, and the values just outside those bounds. */
function probesOf(
  name: string,
  row: FieldSpec,
): { readonly valid: readonly unknown[]; readonly invalid: readonly unknown[] } {
  switch (row.kind) {
    case 'integer':
    case 'duration':
      // A definitions file cannot express a negative duration, and the library treats a negative delay as no delay.
      return { valid: [row.min, row.max], invalid: name === 'delayMs' ? [row.max + 1] : [row.min - 1, row.max + 1] };
    case 'string':
      return {
        valid: [name === 'timeZone' ? 'Europe/Berlin' : 'x'.repeat(row.max)],
        invalid: ['x'.repeat(row.max + 1)],
      };
    case 'choice':
      return { valid: row.values, invalid: ['other'] };
    case 'boolean':
      return { valid: [true, false], invalid: [1] };
  }
}

function documentOf(usage: Usage, group: FieldGroup, values: Values): object {
  const written = Object.entries(values).map(([name, value]): [string, unknown] => [
    fileNameOf(group, name),
    group[name]?.kind === 'duration' ? `${Number(value)}ms` : value,
  ]);
  const task = { id: 'a', schedule: 'now', run, ...usage.file(Object.fromEntries(written)) };
  return JSON.parse(JSON.stringify({ tasks: [task] })) as object;
}

function read(document: object): ReturnType<typeof readDefinitions> {
  const json = readJson('tasks.json', JSON.stringify(document));
  assert(json.ok);
  return readDefinitions('tasks.json', json.node, calendar);
}

function objectAt(task: TaskDefinition, path: string): Record<string, unknown> {
  const parts = path === '' ? [] : path.split('.');
  return parts.reduce((parent, part) => parent[part] as Record<string, unknown>, task as Record<string, unknown>);
}

describe.each(Object.entries<FieldGroup>(FIELDS))('%s', (groupName, group) => {
  const usage = USAGES[groupName as keyof typeof FIELDS];

  test.each(Object.entries(group))('reader, validator, library and schema agree on the bounds of %s', (name, row) => {
    const valuesWith = (value: unknown): Values => ({ ...usage.others?.(name), [name]: value });
    const { valid, invalid } = probesOf(name, row);
    for (const value of valid) {
      const document = documentOf(usage, group, valuesWith(value));
      const { tasks, faults } = read(document);
      expect(faults).toEqual([]);
      expect(matchesSchema(document)).toBe(true);
      for (const task of [...tasks, ...(usage.library ? [usage.library(valuesWith(value))] : [])]) {
        expect(findDefinitionFault(task, calendar)).toBeUndefined();
        expect(objectAt(task, usage.path)[name] ?? row.implied ?? row.default).toBe(value);
        const record = newRun({
          executionId: 'a=1',
          task,
          generation: 0,
          nominalMs: 0,
          createdMs: 1,
          notBeforeMs: 1,
        });
        expect(unpackRun('a=1', packRun(record)!)?.execution).toEqual(record);
      }
    }
    for (const value of invalid) {
      const document = documentOf(usage, group, valuesWith(value));
      expect(read(document).faults.map(({ field }) => field.split('.').at(-1))).toEqual([fileNameOf(group, name)]);
      const task = structuredClone(read(documentOf(usage, group, valuesWith(valid[0]))).tasks[0]!);
      objectAt(task, usage.path)[name] = value;
      expect(findDefinitionFault(task, calendar)).toContain(name);
      if (usage.library) expect(findDefinitionFault(usage.library(valuesWith(value)), calendar)).toContain(name);
      // JSON Schema cannot compare durations, so the schema does not reject a duration that is out of range.
      if (row.kind !== 'duration') expect(matchesSchema(document)).toBe(false);
      else
        expect(schemaText).toContain(
          `${JSON.stringify(row.description).slice(1, -1)} A duration from ${formatDuration(row.min)} to ${formatDuration(row.max)}.`,
        );
    }
  });
});

describe.each([
  ['limit', 'concurrency', 3, 0],
  ['retry', 'immediately', ['EPIPE'], ['4XX']],
] as const)('%s.%s', (group, alias, valid, invalid) => {
  const documentWith = (values: Values): object => ({ tasks: [{ id: 'a', schedule: 'now', run, [group]: values }] });
  const both = { [alias]: valid, atOnce: valid };

  test('is stored exactly as atOnce is', () => {
    const documents = [alias, 'atOnce'].map((name) => documentWith({ [name]: valid }));
    expect(documents.map((document) => matchesSchema(document))).toEqual([true, true]);
    const [newer, older] = documents.map((document) => JSON.stringify(read(document).tasks));
    expect(newer).toBe(older);
    expect(newer).toContain(`"atOnce":${JSON.stringify(valid)}`);
    expect(JSON.stringify(define({ [group]: { [alias]: valid } }))).toBe(
      JSON.stringify(define({ [group]: { atOnce: valid } })),
    );
  });

  test('cannot be combined with atOnce', () => {
    expect(matchesSchema(documentWith(both))).toBe(false);
    expect(read(documentWith(both)).faults).toMatchObject([
      { message: expect.stringContaining('both are given') as string },
    ]);
    expect(() => define({ [group]: both })).toThrow('both are given');
  });

  test('an error has the name that the user wrote', () => {
    for (const name of [alias, 'atOnce']) {
      expect(read(documentWith({ [name]: invalid })).faults).toMatchObject([{ field: `tasks[0].${group}.${name}` }]);
    }
    expect(() => define({ [group]: { [alias]: invalid } })).toThrow(`${group}.${alias}: `);
    expect(() => define({ [group]: { [alias]: 'x' } })).toThrow(`${group}.${alias}: expected`);
  });
});
