import type { Plain } from '../../runtime/schema/data.js';
import { fieldValues, fileNames } from '../model/field-spec.js';
import { DEFAULT_WORKFLOW_TIMEOUT_MS, FIELDS } from '../model/fields.js';
import { LIMITS, TOO_DEEP } from '../model/limits.js';
import type { AnyWork, Step } from '../model/task.js';
import { ONE_OPERATOR, OPERATORS, type Comparison, type Condition } from '../model/workflow/condition.js';
import { fannedOut, workflowOf, type FanOut } from '../model/workflow/fan-out.js';
import { enclosingOf, stepsIn, type Enclosing } from '../model/workflow/sub-workflows.js';
import { validateStepsSize, validateSteps, type StepError } from '../definitions/validate/validate-steps.js';
import { childOf, describe, itemsOf, type Field, type FieldReader, type Fields } from './field-reader.js';
import { COMMAND_FIELDS, withCommandOptions } from './read-executor.js';
import { readRoute } from './read-routing.js';
import { readWork, RUN_FORM, WORK_FIELDS } from './read-work.js';

export const FAN_OUT_FIELDS = ['shards', 'broadcast'] as const;
export const FOR_EACH_FIELDS = ['of', 'path', ...fileNames(FIELDS.forEach)] as const;
export const COMPARISON_FIELDS = ['step', 'path', ...OPERATORS] as const;
export const STEP_FIELDS = [
  'id',
  'after',
  ...fileNames(FIELDS.step),
  'if',
  'forEach',
  ...FAN_OUT_FIELDS,
  'steps',
  'plannedBy',
  'route',
  'undo',
  ...WORK_FIELDS,
  ...COMMAND_FIELDS,
] as const;
export const UNDO_FIELDS = [...WORK_FIELDS, ...COMMAND_FIELDS] as const;

interface Level {
  readonly reader: FieldReader;
  /** 1 for the task's own steps. */
  readonly depth: number;
  /** The enclosing workflow, or undefined at the top level. */
  readonly outer: Enclosing | undefined;
}

/** Reads a task's `run` or `steps`, together with `shards` or `broadcast`. */
export function readTaskWork(reader: FieldReader, task: Field, fields: Fields): AnyWork {
  const fanOut = readFanOut(reader, fields);
  const fansOut = (fanOut.shards ?? fanOut.broadcast) !== undefined;
  const level = fansOut
    ? { reader, depth: 2, outer: { visible: [], isPlanned: false } }
    : { reader, depth: 1, outer: undefined };
  const work =
    readWorkflow(level, fields, DEFAULT_WORKFLOW_TIMEOUT_MS) ??
    withCronDefaults(readWork(reader, task, fields, `${RUN_FORM}, or define a workflow with "steps"`), fields);
  if (!fansOut) return work;
  const workflow = fannedOut(work, fanOut);
  for (const error of validateSteps(stepsIn(workflow))) reportAtStep(reader, task, fields, error);
  return workflow;
}

/** Cron runs a command once and without a time limit, so a `crontab` task does too, unless it says otherwise. A function has its handler's options instead. */
function withCronDefaults(work: AnyWork, fields: Fields): AnyWork {
  if (childOf(fields.get('schedule')?.node, 'crontab') === undefined || work.executor.kind === 'function') return work;
  return {
    ...work,
    ...(!fields.has('retry') && { retry: { ...work.retry, maxAttempts: 1 } }),
    ...(!fields.has('timeout') && { timeoutMs: LIMITS.timeoutMs }),
  };
}

function readWorkflow(level: Level, fields: Fields, defaultTimeoutMs: number): AnyWork | undefined {
  const { reader } = level;
  const list = fields.get('steps');
  if (list === undefined) return undefined;
  for (const name of WORK_FIELDS) {
    const field = fields.get(name);
    if (field && name !== 'timeout')
      reader.report(field, 'cannot be combined with "steps"; set it on the individual steps');
  }
  const { timeoutMs } = reader.scalars(FIELDS.workflow, fields, { timeoutMs: defaultTimeoutMs });
  return workflowOf(readSteps(level, list), timeoutMs);
}

function readSteps(level: Level, list: Field): readonly Step[] {
  const { reader, depth, outer } = level;
  const { node } = list;
  if (node.kind !== 'list' || depth > LIMITS.workflowDepth) {
    reader.report(list, node.kind === 'list' ? TOO_DEEP : `expected a list of steps, found ${describe(node)}`);
    return [];
  }
  const found = itemsOf(list).map((item) => {
    const fields = reader.map(item, STEP_FIELDS);
    return { item, fields, step: withCommandOptions(reader, fields, readStep(level, item, fields)) };
  });
  const steps = found.map(({ step }) => step);
  for (const error of validateSteps(steps, outer?.visible)) {
    const { item, fields } = found[error.step]!;
    reportAtStep(reader, item, fields, error);
  }
  const sizeError = validateStepsSize(steps);
  if (sizeError !== undefined) reader.report(list, sizeError);
  return steps;
}

function reportAtStep(reader: FieldReader, step: Field, fields: Fields, { field, entry, message }: StepError): void {
  const invalid = fields.get(field) ?? step;
  reader.report((entry === undefined ? undefined : itemsOf(invalid)[entry]) ?? invalid, message);
}

function readStep({ reader, depth, outer }: Level, item: Field, fields: Fields): Step {
  const id = reader.required(item, fields, 'id', 'give the step a unique id');
  const { after, undo, forEach, plannedBy, route, if: condition } = Object.fromEntries(fields);
  const step = {
    id: reader.nonEmptyString(id, LIMITS.idLength, 'give the step an id'),
    after: after === undefined || itemsOf(after).length === 0 ? [] : reader.strings(after, 'give the id of a step'),
    ...reader.scalars(FIELDS.step, fields),
    ...(forEach && { forEach: readForEach(reader, forEach) }),
    ...(plannedBy && { plannedBy: reader.string(plannedBy, LIMITS.idLength) }),
  };
  const below = { reader, depth: depth + 1, outer: enclosingOf(step, outer) };
  return {
    ...step,
    // A sub-workflow without a timeout is bounded by the deadline of its parent.
    ...(readWorkflow(below, fields, LIMITS.workflowTimeoutMs) ?? readWork(reader, item, fields)),
    ...(undo && readUndo(reader, undo)),
    ...(condition && { if: readCondition(reader, condition) }),
    ...(route && { route: readRoute(reader, route) }),
    ...readFanOut(reader, fields),
  };
}

function readUndo(reader: FieldReader, undo: Field): Pick<Step, 'undo' | 'isFinal'> {
  if (undo.node.kind === 'scalar' && undo.node.value === 'impossible') return { isFinal: true };
  const fields = reader.map(undo, UNDO_FIELDS);
  return { undo: withCommandOptions(reader, fields, readWork(reader, undo, fields)) };
}

/** Reads a map. Any other value is shorthand for a map with the single field `main`. */
function mapOrShorthand(reader: FieldReader, field: Field, known: readonly string[], main: string): Fields {
  return field.node.kind === 'map' ? reader.map(field, known) : new Map([[main, field]]);
}

/** Reads a step id (`shops`), a list (`[Berlin, Wien]`), or `{ of, path, concurrency }`. */
function readForEach(reader: FieldReader, field: Field): NonNullable<Step['forEach']> {
  const fields = mapOrShorthand(reader, field, FOR_EACH_FIELDS, 'of');
  const remedy = 'name a step whose result is a list, or write the list';
  const of = reader.required(field, fields, 'of', remedy);
  const scalars = reader.scalars(FIELDS.forEach, fields);
  const path = reader.string(fields.get('path'), LIMITS.expressionLength);
  const isList = of?.node.kind === 'list';
  const step = isList ? '' : reader.nonEmptyString(of, LIMITS.idLength, remedy);
  return { step, ...(path !== '' && { path }), list: isList ? readElements(reader, of) : [], ...scalars };
}

function readElements(reader: FieldReader, field: Field): readonly Plain[] {
  // List elements are often version numbers, and an unquoted 3.10 would reach the command as "3.1".
  for (const { node } of itemsOf(field)) {
    if (node.kind !== 'scalar' || node.written === undefined) continue;
    reader.report(
      field,
      `${node.written} would become ${node.value}; put it in quotes, or write ${node.value}`,
      node.at,
    );
  }
  return (reader.plain(field) ?? []) as readonly Plain[];
}

/** Reads `shards: 8` or `{ count, concurrency }`, and `broadcast: true` or `{ concurrency, grace }`. */
function readFanOut(reader: FieldReader, fields: Fields): FanOut {
  const { shards, broadcast } = Object.fromEntries(fields);
  return { ...(shards && readShards(reader, shards)), ...(broadcast && readBroadcast(reader, broadcast)) };
}

function readShards(reader: FieldReader, field: Field): FanOut {
  const fields = mapOrShorthand(reader, field, fileNames(FIELDS.shards), 'count');
  reader.required(field, fields, 'count', 'give the number of shards');
  return { shards: reader.scalars(FIELDS.shards, fields) };
}

function readBroadcast(reader: FieldReader, field: Field): FanOut {
  if (field.node.kind === 'map') return { broadcast: reader.group(FIELDS.broadcast, field) };
  return reader.boolean(field) === true ? { broadcast: fieldValues(FIELDS.broadcast) } : {};
}

/** Reads one comparison, a list of comparisons that must all hold, or a list under `any`, of which one must hold. */
function readCondition(reader: FieldReader, field: Field): Condition {
  const isAny = field.node.kind === 'map' && field.node.entries.some(({ key }) => key === 'any');
  const list = isAny ? reader.map(field, ['any']).get('any')! : field;
  return { needs: isAny ? 'any' : 'all', of: itemsOf(list).map((item) => readComparison(reader, item)) };
}

function readComparison(reader: FieldReader, field: Field): Comparison {
  const fields = reader.map(field, COMPARISON_FIELDS);
  const operators = OPERATORS.filter((name) => fields.has(name));
  if (operators.length !== 1 && field.node.kind === 'map') reader.report(field, ONE_OPERATOR);
  const [operator = 'equals'] = operators;
  return {
    step: reader.string(fields.get('step'), LIMITS.idLength),
    path: reader.string(fields.get('path'), LIMITS.expressionLength),
    operator,
    value: reader.plain(fields.get(operator)),
  };
}
