import type { Calendar } from '../../runtime/ports.js';
import { fieldValues, fileNameOf, fileNames } from '../model/field-spec.js';
import { FIELDS } from '../model/fields.js';
import { ID_FORM, isTaskId, LIMITS } from '../model/limits.js';
import { inNamespace, isFullTaskId, isNamespace, NAMESPACE_FORM, namespaceOf } from '../model/namespaces/names.js';
import { type Schedule, type TaskDefinition } from '../model/task.js';
import {
  TTL_NEEDS_KEY,
  WHILE_OPEN_EXCLUDES_TTL,
  WHILE_OPEN_NEEDS_KEY,
} from '../definitions/validate/validate-definition.js';
import { validateFlow } from '../definitions/validate/validate-flow.js';
import { validateOverlap } from '../definitions/validate/validate-steps.js';
import { describe, FieldReader, itemsOf, scalarOf, type Field, type Fields } from './field-reader.js';
import { COMMAND_FIELDS, withCommandOptions } from './read-executor.js';
import { readNotification, WORK_FIELDS } from './read-work.js';
import { readVersioning } from './read-rollout.js';
import { readFlowKey, readLimit, readRoute, readUserKey } from './read-routing.js';
import {
  readDayList,
  readSchedule,
  SCHEDULE_FORM,
  withEnabled,
  type NamedDays,
  type ScheduleContext,
} from './read-schedule.js';
import { FAN_OUT_FIELDS, readTaskWork } from './read-steps.js';
import type { DefinitionFault, SourceNode } from './source.js';

/** The result of reading a definitions file. If there are any errors in `faults`, `tasks` is empty. */
export interface DefinitionsRead {
  readonly tasks: readonly TaskDefinition[];
  readonly faults: readonly DefinitionFault[];
}

export interface ReadOptions {
  /** Accepts `tasks: []`. Default false. */
  readonly mayBeEmpty?: boolean;
}

export const FILE_FIELDS = ['version', 'namespace', 'days', 'tasks'] as const;
export const TASK_FIELDS = [
  'id',
  ...fileNames(FIELDS.about),
  'schedule',
  'enabled',
  'steps',
  ...FAN_OUT_FIELDS,
  ...WORK_FIELDS,
  ...COMMAND_FIELDS,
  'dedupeKey',
  ...fileNames(FIELDS.task),
  'attributes',
  'rollout',
  'fairnessKey',
  'orderKey',
  'limit',
  'route',
  'onFailure',
] as const;

/**
 * Reads task definitions from a parsed document. `calendar` validates cron expressions and time zones.
 */
export function readDefinitions(
  file: string,
  document: SourceNode,
  calendar: Calendar,
  { mayBeEmpty = false }: ReadOptions = {},
): DefinitionsRead {
  const reader = new FieldReader(file);
  const root: Field = { node: document, path: '' };
  const fields = reader.map(root, FILE_FIELDS);
  const version = fields.get('version');
  if (version !== undefined && scalarOf(version) !== 1) {
    reader.report(version, `this release supports only version 1, found ${describe(version.node)}; write 1`);
  }
  const list = reader.required(root, fields, 'tasks', 'add a list of tasks');
  const namedDays = readNamedDays(reader, fields.get('days'));
  const namespace = readNamespace(reader, fields.get('namespace'));
  if (!mayBeEmpty && list?.node.kind === 'list' && list.node.items.length === 0) {
    reader.report(list, 'is empty; add at least one task');
  }
  const tasks = list === undefined ? [] : readTasks({ reader, calendar, namedDays }, list, namespace);
  const faults = reader.errors.toSorted((left, right) => left.line - right.line);
  if (faults.length > 0) return { tasks: [], faults };
  return { tasks, faults };
}

/** Reads named sets of days, such as public holidays, that schedules can use in `only` and `except`. */
function readNamedDays(reader: FieldReader, field: Field | undefined): NamedDays {
  const named = new Map<string, readonly string[]>();
  if (field === undefined) return named;
  if (field.node.kind !== 'map') {
    reader.report(field, `expected a map from names to days, found ${describe(field.node)}`);
    return named;
  }
  for (const { key, keyAt, value } of field.node.entries) {
    const days = { node: value, path: `${field.path}.${key}` };
    // Require four letters, because a shorter name could be confused with a weekday such as `mon`.
    if (isTaskId(key) && /^[a-z]{4}/i.test(key)) named.set(key, readDayList(reader, days, named));
    else
      reader.report(
        days,
        'is not a valid name for a set of days; use an id that starts with at least four letters',
        keyAt,
      );
  }
  return named;
}

function readNamespace(reader: FieldReader, field: Field | undefined): string | undefined {
  if (field === undefined) return undefined;
  const name = reader.string(field, LIMITS.idLength, 'unread');
  if (isNamespace(name)) return name;
  return reader.report(field, `${JSON.stringify(name)} is not a valid namespace; use ${NAMESPACE_FORM}`);
}

function readTasks(context: ScheduleContext, list: Field, namespace: string | undefined): TaskDefinition[] {
  const { reader } = context;
  const { node } = list;
  if (node.kind !== 'list') {
    reader.report(list, `expected a list of tasks, found ${describe(node)}`);
    return [];
  }
  if (node.items.length > LIMITS.tasksPerFile) {
    reader.report(
      list,
      `has ${node.items.length} tasks, and the limit for one file is ${LIMITS.tasksPerFile}; split the file`,
    );
    return [];
  }
  const linesById = new Map<string, number>();
  return itemsOf(list).map((item) => {
    const written = readTask(context, item);
    if (written.id === '') return written;
    const task = inNamespace(written, namespace);
    const id = { node: item.node, path: `${item.path}.id` };
    if (!isFullTaskId(task.id)) {
      const tooLong = `is longer than ${LIMITS.idLength} characters including its namespace; shorten it`;
      const foreign = `is not in this file's namespace, ${namespace}; move the task to another file`;
      reader.report(id, namespaceOf(written.id) === '' ? tooLong : foreign);
    }
    const line = linesById.get(task.id);
    if (line !== undefined)
      reader.report(id, `"${task.id}" is already the id of the task at line ${line}; use another id`);
    linesById.set(task.id, item.node.at.line);
    return task;
  });
}

function readTask(context: ScheduleContext, task: Field): TaskDefinition {
  const { reader } = context;
  const fields = reader.map(task, TASK_FIELDS);
  const { dedupeKey, fairnessKey, orderKey, limit, route, onFailure } = Object.fromEntries(fields);
  const when = reader.required(task, fields, 'schedule', `write ${SCHEDULE_FORM}`);
  const work = readTaskWork(reader, task, fields);
  const { executor, retry, simulate } = work;
  const id = readId(reader, reader.required(task, fields, 'id', 'give the task a unique id'));
  const schedule: Schedule =
    when === undefined ? { kind: 'now' } : withEnabled(reader, fields.get('enabled'), readSchedule(context, when));
  const overlapError = executor.kind === 'workflow' ? validateOverlap(schedule, executor.steps) : undefined;
  if (when && overlapError !== undefined) reader.report({ ...when, path: `${when.path}.overlap` }, overlapError);
  const { priority, ...options } = reader.scalars(FIELDS.task, fields);
  checkDedupe(reader, fields, schedule);
  // Do not reorder these fields: the order affects the stored bytes and the definition's hash.
  const definition = withCommandOptions(reader, fields, {
    id,
    ...reader.scalars(FIELDS.about, fields),
    schedule,
    executor,
    retry,
    ...fieldValues(FIELDS.work, work),
    dedupeKey: readUserKey(reader, dedupeKey),
    simulate,
    ...options,
    ...readVersioning(reader, fields, { id, executor }),
    ...(priority !== undefined && { priority }),
    ...(fairnessKey && { fairnessKey: readFlowKey(reader, fairnessKey) }),
    ...(orderKey && { orderKey: readFlowKey(reader, orderKey) }),
    ...(limit && { limit: readLimit(reader, limit, id) }),
    ...(route && { route: readRoute(reader, route) }),
    ...(onFailure && { onFailure: readNotification(reader, onFailure) }),
  });
  const error = validateFlow(definition);
  if (error) reader.report(fields.get(fileNameOf(FIELDS.task, error.field)) ?? task, error.reason);
  return definition;
}

/** Returns '' if the id is missing or invalid. */
function readId(reader: FieldReader, field: Field | undefined): string {
  const id = reader.string(field, LIMITS.idLength);
  if (isFullTaskId(id)) return id;
  if (field && scalarOf(field) === id) reader.report(field, `"${id}" is not a valid id; use ${ID_FORM}`);
  return '';
}

function checkDedupe(reader: FieldReader, fields: Fields, schedule: Schedule): void {
  const { dedupeKey, dedupeFor, dedupeWhileOpen } = Object.fromEntries(fields);
  const isWhileOpen = scalarOf(dedupeWhileOpen) === true;
  const field = isWhileOpen ? dedupeWhileOpen : dedupeFor;
  if (field === undefined) return;
  if (schedule.kind === 'cron') {
    reader.report(
      field,
      'applies to submissions, not to the ticks of a schedule; to space out ticks, use a limit with "starts" and "per"',
    );
  }
  if (dedupeKey === undefined || scalarOf(dedupeKey) === '')
    reader.report(field, isWhileOpen ? WHILE_OPEN_NEEDS_KEY : TTL_NEEDS_KEY);
  if (isWhileOpen && dedupeFor !== undefined) reader.report(field, WHILE_OPEN_EXCLUDES_TTL);
}
