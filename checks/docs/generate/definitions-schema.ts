import { z } from 'zod';
import { DURATION, formatDuration } from '../../../runtime/parsing/duration.js';
import {
  COMPARISON_FIELDS,
  FILE_FIELDS,
  FOR_EACH_FIELDS,
  GRPC_FIELDS,
  HASH_FIELDS,
  HTTP_FIELDS,
  LIMIT_FIELDS,
  NOTIFICATION_FIELDS,
  RETRY_FIELDS,
  ROLLOUT_FIELDS,
  RUN_FIELDS,
  SCHEDULE_FIELDS,
  SCHEDULE_KINDS,
  SCRIPT_FIELDS,
  STEP_FIELDS,
  TASK_FIELDS,
  VERSION_FIELDS,
  UNDO_FIELDS,
} from '../../../scheduler/task-files/index.js';
import {
  ALIASES,
  BALANCINGS,
  COMMAND_LIMITS,
  FAILURE_CLASS,
  FIELDS,
  fileNameOf,
  fileNames,
  GRPC_STATUSES,
  HASH_KEY_LENGTH,
  HTTP_METHODS,
  ID,
  LABEL,
  LIMITS,
  NAMESPACE,
  REPEATED_TIMES,
  ROLLOUT_LIMITS,
  ROUTE_FIELDS,
  ROUTE_LIMITS,
  SCRIPT_LIMITS,
  SKIPPED_TIMES,
  USER_KEY_BYTES,
  VARIABLE_NAME,
  type FieldGroup,
  type FieldSpec,
} from '../../../scheduler/model/index.js';

/*
 * The JSON Schema that editors use to complete and check a task definitions file. Checks that need a calendar or
 * compare several fields are left to Orrery's own parser.
 */

export const SCHEMA_FILE = 'docs/scheduler/tasks.schema.json';

type Shape = Readonly<Record<string, z.ZodType>>;

/**
 * Builds the schema of one object in a definitions file. `names` lists the fields that Orrery's parser accepts, and
 * `shape` gives their types. Throws if the field names differ, so that the schema cannot drift from the parser.
 */
function object(names: readonly string[], shape: Shape, ...required: string[]): z.ZodType {
  if (String(names.toSorted()) !== String(Object.keys(shape).toSorted())) {
    throw new Error(
      `the reader has the fields ${names.join(', ')}, but the schema has ${Object.keys(shape).join(', ')}`,
    );
  }
  const entries = names.map(
    (name) => [name, required.includes(name) ? shape[name]! : shape[name]!.optional()] as const,
  );
  const alias = names.find((name) => name in ALIASES);
  if (alias === undefined) return z.strictObject(Object.fromEntries(entries));
  const older = ALIASES[alias]!;
  const olderType = shape[alias]!.describe(`The older name of "${alias}".`).optional();
  return z
    .strictObject({ ...Object.fromEntries(entries), [older]: olderType })
    .meta({ not: { required: [alias, older] } });
}

function scalar(row: FieldSpec): z.ZodType {
  switch (row.kind) {
    case 'integer':
      return z.int().min(row.min).max(row.max).describe(row.description);
    case 'duration':
      return duration(row.description, row.min, row.max);
    case 'string':
      return string(row.max).describe(row.description);
    case 'choice':
      return z.enum(row.values).describe(row.description);
    case 'boolean':
      return z.boolean().describe(row.description);
  }
}

const scalars = (rows: FieldGroup): Shape =>
  Object.fromEntries(Object.entries(rows).map(([name, row]) => [fileNameOf(rows, name), scalar(row)]));
const group = (rows: FieldGroup, ...required: string[]) => object(fileNames(rows), scalars(rows), ...required);
const exactlyOneOf = (...names: readonly string[]) => ({ oneOf: names.map((name) => ({ required: [name] })) });
const string = (maxLength: number) => z.string().max(maxLength);
const oneOrMore = (one: z.ZodType) => z.union([one, z.array(one)]);
/** JSON Schema cannot compare durations, so the allowed range appears only in the description. */
const duration = (description: string, minMs: number, maxMs: number) =>
  z
    .string()
    .regex(DURATION)
    .describe(`${description} A duration from ${formatDuration(minMs)} to ${formatDuration(maxMs)}.`);
const id = string(LIMITS.idLength).regex(ID);
const key = string(USER_KEY_BYTES).min(1);
const strings = oneOrMore(string(LIMITS.expressionLength));
const classes = (meaning: string) =>
  oneOrMore(z.union([z.number(), z.string().regex(FAILURE_CLASS)])).describe(
    `Exit codes, statuses (404, 4xx) or error names ${meaning}.`,
  );

const schedule = object(SCHEDULE_FIELDS, {
  ...scalars(FIELDS.delay),
  at: strings.describe('Runs at these times, such as 2026-12-24T18:00.'),
  every: duration('Runs at this interval, without drift.', LIMITS.intervalMsMin, LIMITS.intervalMs),
  cron: strings.describe('A cron expression, such as "30 2 * * *" or @daily.'),
  crontab: string(LIMITS.expressionLength).describe(
    'The five time fields of a crontab line, interpreted as cron does.',
  ),
  ...scalars(FIELDS.cron),
  start: z.string().describe('No ticks before this date or time.'),
  end: z.string().describe('No ticks after this date or time.'),
  only: strings.describe('Runs only on these days: MON-FRI, 12-25, 2026-12-24..2027-01-02, or a name from "days".'),
  except: strings.describe('Does not run on these days.'),
  skippedTimes: z.enum(SKIPPED_TIMES).describe('When to run a time that a daylight saving change skips.'),
  repeatedTimes: z.enum(REPEATED_TIMES).describe('When to run a time that a daylight saving change repeats.'),
}).meta(exactlyOneOf(...SCHEDULE_KINDS));

const request = object(
  HTTP_FIELDS,
  {
    url: string(LIMITS.urlLength),
    method: z.enum(HTTP_METHODS),
    balance: z.enum(BALANCINGS).describe('How an instance is chosen for service://NAME.'),
    hashKey: string(HASH_KEY_LENGTH).describe('Requests with the same key go to the same instance.'),
    headers: z.record(z.string(), string(LIMITS.headerLength)),
    body: string(LIMITS.bodyLength).describe('A string that is sent unchanged.'),
    json: z.unknown().describe('Data that is sent as JSON.'),
    done: oneOrMore(z.union([z.number(), z.string()])).describe('Statuses that count as success. Default: [2xx].'),
  },
  'url',
);

const script = object(
  SCRIPT_FIELDS,
  {
    interpreter: id.describe('A name from executors.interpreters in the node configuration.'),
    source: string(SCRIPT_LIMITS.sourceLength),
    args: z.array(string(SCRIPT_LIMITS.argLength)).max(SCRIPT_LIMITS.args),
  },
  'interpreter',
  'source',
);

const grpc = object(
  GRPC_FIELDS,
  {
    target: z.string().describe('grpcs://host:port, or grpc://host:port without TLS.'),
    method: z.string().describe('package.Service/Method'),
    request: z.record(z.string(), z.unknown()).describe('The fields of the request message.'),
    metadata: z.record(z.string(), string(LIMITS.headerLength)),
    done: oneOrMore(z.enum(GRPC_STATUSES)).describe('Statuses other than OK that count as success.'),
  },
  'target',
  'method',
);

const work = {
  run: object(RUN_FIELDS, {
    shell: string(LIMITS.commandLength).describe('A shell command.'),
    function: string(LIMITS.functionNameLength).describe('The name of a function that is registered on the workers.'),
    input: z.unknown().describe('The input of the function.'),
    http: z.union([string(LIMITS.urlLength), request]).describe('A URL to GET, or a full request.'),
    script,
    grpc,
  }).meta({ id: 'run', ...exactlyOneOf('shell', 'function', 'http', 'script', 'grpc') }),
  retry: object(RETRY_FIELDS, {
    ...scalars(FIELDS.retry),
    never: classes('that are never retried'),
    later: classes('that are retried after the backoff'),
    immediately: classes('that are retried immediately'),
  }).meta({ id: 'retry' }),
  ...scalars(FIELDS.work),
  env: z
    .record(string(COMMAND_LIMITS.nameLength).regex(VARIABLE_NAME), z.union([z.string(), z.number(), z.boolean()]))
    .meta({ id: 'env', description: 'Environment variables for commands and scripts.' }),
  cwd: string(COMMAND_LIMITS.pathLength).describe('The working directory of commands and scripts.'),
  shell: string(COMMAND_LIMITS.pathLength).describe('The shell that runs commands. Default: /bin/sh.'),
  stdin: string(COMMAND_LIMITS.stdinLength).describe('The standard input of commands and scripts.'),
  simulate: group(FIELDS.simulate).meta({ id: 'simulate', description: 'How the work behaves in the simulator.' }),
};
/**
 * The fields that tasks and workflow steps share. A task or a step can itself be a workflow, so the description of
 * `timeout` covers workflows as well.
 */
const workOrSteps = {
  ...work,
  timeout: scalar(FIELDS.work.timeoutMs).describe(
    `${scalar(FIELDS.work.timeoutMs).description} With "steps": ${scalar(FIELDS.workflow.timeoutMs).description}`,
  ),
  shards: z.union([scalar(FIELDS.shards.count), group(FIELDS.shards, 'count')]).describe('Runs once for each shard.'),
  broadcast: z.union([z.boolean(), group(FIELDS.broadcast)]).describe('Runs once on each eligible worker.'),
};

const elements = z.union([id, z.array(z.unknown())]);
const resultPath = string(LIMITS.expressionLength).describe("A path into the step's result, such as rows.0.price.");
const comparisons = oneOrMore(
  object(
    COMPARISON_FIELDS,
    {
      step: id,
      path: resultPath,
      equals: z.unknown(),
      notEquals: z.unknown(),
      in: z.array(z.unknown()),
      contains: z.unknown(),
      above: z.number(),
      below: z.number(),
      exists: z.boolean(),
    },
    'step',
  ).meta({ id: 'comparison' }),
);
const step: z.ZodType = object(
  STEP_FIELDS,
  {
    id,
    after: oneOrMore(id).describe('The steps that must end before this one starts.'),
    ...scalars(FIELDS.step),
    forEach: z
      .union([elements, object(FOR_EACH_FIELDS, { of: elements, path: resultPath, ...scalars(FIELDS.forEach) }, 'of')])
      .describe('Runs once for each element of a list, or of the list that a step returns.'),
    if: z
      .union([comparisons, object(['any'], { any: comparisons }, 'any')])
      .describe('A condition on the results of earlier steps.'),
    steps: z.lazy(() => z.array(step).max(LIMITS.stepsPerWorkflow)).describe('A sub-workflow, instead of "run".'),
    plannedBy: id.describe('The step whose result selects which of "steps" run.'),
    route: z.lazy(() => route),
    undo: z
      .union([object(UNDO_FIELDS, work, 'run'), z.literal('impossible')])
      .describe('Compensates the step if the workflow does not succeed. "impossible" marks a point of no return.'),
    ...workOrSteps,
  },
  'id',
).meta({ id: 'step', ...exactlyOneOf('run', 'steps') });

const attribute = string(ROLLOUT_LIMITS.attributeLength);
const version = object(
  VERSION_FIELDS,
  {
    name: id,
    run: work.run,
    ...scalars(FIELDS.version),
    when: z.record(z.string(), oneOrMore(attribute)).describe('Selects runs whose attributes have these values.'),
    hash: object(HASH_FIELDS, { of: id, ...scalars(FIELDS.hash) }, 'of', 'to').describe(
      'Selects runs by the hash of an attribute.',
    ),
    simulate: work.simulate,
  },
  'name',
  'run',
).meta({ id: 'version' });
const rollout = object(
  ROLLOUT_FIELDS,
  {
    name: id.describe('Tasks with the same rollout name are rolled back together. Default: the task id.'),
    stable: id.describe(`The version name for the task's own "run".`),
    versions: oneOrMore(version),
    rollBack: z.union([z.literal('never'), group(FIELDS.rollBack)]),
  },
  'versions',
);

const limit = object(LIMIT_FIELDS, {
  key: key.describe('Tasks with the same key share the limit. Default: the task id.'),
  ...scalars(FIELDS.limit),
  breaker: group(FIELDS.breaker),
  retryBudget: group(FIELDS.retryBudget),
}).meta({ dependencies: { starts: ['per'], per: ['starts'] } });

const route = object(ROUTE_FIELDS, {
  labels: z
    .array(z.string().regex(LABEL))
    .max(ROUTE_LIMITS.labels)
    .describe('The worker must have all of these labels, such as gpu or region=eu.'),
  queue: id.describe('The worker must subscribe to this queue.'),
  node: id.describe('The worker must be on this node.'),
  shard: string(ROUTE_LIMITS.textLength).min(1).describe('Runs with the same key go to the same worker.'),
});

const task = object(
  TASK_FIELDS,
  {
    id: string(LIMITS.idLength).regex(new RegExp(`^(${NAMESPACE.source.slice(1, -1)}:)?${ID.source.slice(1)}`)),
    ...scalars(FIELDS.about),
    schedule: z.union([z.enum(['now', 'manual']), schedule]),
    enabled: z.boolean().describe('If false, the task is stored, but its schedule has no ticks.'),
    steps: z.array(step).max(LIMITS.stepsPerWorkflow).describe('A workflow, instead of "run".'),
    ...workOrSteps,
    dedupeKey: key.describe('Submissions of this task with the same key share one run.'),
    ...scalars(FIELDS.task),
    fairnessKey: key.min(1).describe('While runs wait, the fairness keys of a namespace take turns.'),
    orderKey: key.min(1).describe('Runs with the same order key run one at a time, in the order of submission.'),
    attributes: z.record(z.string(), attribute).describe('Values that a rollout uses to choose a version.'),
    rollout,
    limit,
    route,
    onFailure: object(NOTIFICATION_FIELDS, { ...work, route }, 'run').describe('Reports each run that fails.'),
  },
  'id',
  'schedule',
).meta(exactlyOneOf('run', 'steps'));

const file = object(
  FILE_FIELDS,
  {
    version: z.literal(1),
    namespace: z.string().regex(NAMESPACE).describe('The namespace of all tasks in this file.'),
    days: z.record(z.string(), strings).describe('Named sets of days, for use in "only" and "except".'),
    tasks: z.array(task).max(LIMITS.tasksPerFile),
  },
  'tasks',
);

export function definitionsSchema(): string {
  return `${JSON.stringify(z.toJSONSchema(file.meta({ title: 'Orrery tasks' }), { target: 'draft-7' }), null, 2)}\n`;
}
