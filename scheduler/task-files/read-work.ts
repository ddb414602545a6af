import { fileNames } from '../model/field-spec.js';
import { FIELDS } from '../model/fields.js';
import {
  areClasses,
  CLASSES_FORM,
  FAILURE_CLASS,
  RETRY_TIMES,
  validateDistinctClasses,
} from '../model/retry/failure-classes.js';
import {
  DEFAULT_RETRY,
  DEFAULT_SIMULATE,
  NOTIFICATION_RETRY,
  heartbeatOf,
  type Notification,
  type Retry,
  type Work,
} from '../model/task.js';
import { canSendHeartbeats, NO_HEARTBEATS } from '../model/work-bounds.js';
import { childOf, describe, itemsOf, scalarOf, type Field, type FieldReader, type Fields } from './field-reader.js';
import { COMMAND_FIELDS, readExecutor, withCommandOptions } from './read-executor.js';
import { NO_NOTIFICATION_INPUT } from '../definitions/validate/validate-definition.js';
import { readRoute } from './read-routing.js';

/** The fields that tasks, steps and compensations share. */
export const WORK_FIELDS = ['run', 'retry', ...fileNames(FIELDS.work), 'simulate'] as const;
export const RETRY_FIELDS = [...fileNames(FIELDS.retry), 'never', 'later', 'immediately'] as const;
export const RUN_FORM = '{ shell: "a command" }, { function: name } or { http: url }';

/** Reads `run` and its related options. If `run` is missing, the error shows `runForm` as an example. */
export function readWork(reader: FieldReader, owner: Field, fields: Fields, runForm = RUN_FORM): Work {
  const executor = readExecutor(reader, reader.required(owner, fields, 'run', `write ${runForm}`));
  const { heartbeat, retry, simulate } = Object.fromEntries(fields);
  if (heartbeat !== undefined && !canSendHeartbeats(executor)) reader.report(heartbeat, NO_HEARTBEATS);
  const scalars = reader.scalars(FIELDS.work, fields);
  return {
    executor,
    // Do not reorder these fields: the order affects the stored bytes and the definition's hash.
    ...heartbeatOf(scalars),
    retry: retry === undefined ? DEFAULT_RETRY : readRetry(reader, retry),
    ...scalars,
    // Without `maxDuration`, a simulated attempt takes exactly `duration`.
    simulate: simulate === undefined ? DEFAULT_SIMULATE : reader.group(FIELDS.simulate, simulate, { maxDurationMs: 0 }),
  };
}

function readRetry(reader: FieldReader, field: Field): Retry {
  const fields = reader.map(field, RETRY_FIELDS);
  let retry: Retry = reader.scalars(FIELDS.retry, fields);
  for (const time of RETRY_TIMES) {
    const classes = fields.get(time === 'atOnce' ? 'immediately' : time);
    if (classes !== undefined) retry = { ...retry, [time]: readClasses(reader, classes) };
  }
  const error = validateDistinctClasses(retry);
  if (error !== undefined) reader.report(field, error);
  return retry;
}

function readClasses(reader: FieldReader, field: Field): readonly string[] {
  const items = itemsOf(field);
  const names = items.map((item) => String(scalarOf(item) ?? ''));
  const { node } = items.find((_, index) => !FAILURE_CLASS.test(names[index]!)) ?? field;
  if (!areClasses(names)) reader.report(field, `found ${describe(node)}; write ${CLASSES_FORM}`, node.at);
  return names;
}

export const NOTIFICATION_FIELDS = [...WORK_FIELDS, ...COMMAND_FIELDS, 'route'] as const;

/** Reads `onFailure`. It differs from other work in its default retries, and in that an HTTP request is a POST. */
export function readNotification(reader: FieldReader, field: Field): Notification {
  const fields = reader.map(field, NOTIFICATION_FIELDS);
  const { run, retry, route } = Object.fromEntries(fields);
  const work = withCommandOptions(reader, fields, readWork(reader, field, fields));
  const { executor } = work;
  if (run !== undefined && childOf(run.node, 'input') !== undefined) reader.report(run, NO_NOTIFICATION_INPUT);
  const hasMethod = childOf(childOf(run?.node, 'http'), 'method') !== undefined;
  return {
    ...work,
    ...(executor.kind === 'http' && !hasMethod && { executor: { ...executor, method: 'POST' } }),
    ...(retry === undefined && { retry: NOTIFICATION_RETRY }),
    ...(route && { route: readRoute(reader, route) }),
  };
}
