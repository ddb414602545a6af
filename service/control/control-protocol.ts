import { isAbsolute } from 'node:path';
import { z } from 'zod';
import { isNodeId } from '../../runtime/actor/address.js';
import { findNotPlain, type Plain } from '../../runtime/schema/data.js';
import {
  LAST_TICKS_MAX,
  registrationType,
  SCHEDULE_CHANGES,
  signalType,
  TASK_CHANGES,
  VERSION_CHANGES,
  type Registration,
  type SchedulerAnswer,
  type Signal,
} from '../../scheduler/requests/index.js';
import {
  BALANCINGS,
  EXECUTION_STATES,
  FULL_ID_FORM,
  HASH_KEY_LENGTH,
  ID_FORM,
  isFullTaskId,
  isNamespace,
  isTaskId,
  NAMESPACE_FORM,
  quotaType,
  ROLLOUT_LIMITS,
  USER_KEY_BYTES,
  taskDefinitionType,
  traceIn,
  type Quota,
  type TaskDefinition,
  type TraceHeaders,
} from '../../scheduler/model/index.js';
import { issueMessage } from '../parsing/issue-message.js';
import { isCursor } from '../run-logs/cursor.js';
import { LOG_LIMITS, type LogPage } from '../run-logs/lines.js';
import { ANY_ROLE, FOLLOWS_RUNS, SUBMITS_RUNS, type NeededRole } from './roles.js';
import { decodeLine } from './wire.js';
import type { Diagnosis } from '../status/diagnosis.js';
import type { NodeStatus } from '../status/node-status.js';
import { TASK_ORDERS, type TaskStatsPage, type WithGaps } from '../client/node-archive.js';
import type { Listed } from '../client/run-search.js';
import type { RequestFailure } from '../client/scheduler-client.js';
import { MAX_BODY_BYTES } from '../parsing/read-body.js';

/**
 * The CLI talks to a local node over this socket in the data directory, which only its owner can open. Each request and
 * each response is one line of JSON.
 */
export const CONTROL_SOCKET = 'control.sock';

export const MAX_LINE_BYTES = MAX_BODY_BYTES;
export const MAX_CONNECTIONS = 32;
export const MAX_REQUESTS_IN_FLIGHT = 64;

const shortText = z.string().min(1).max(300);
const task = checkedBy<TaskDefinition>(taskDefinitionType, 'task');
const registration = checkedBy<Registration>(registrationType, 'registration');
const signal = checkedBy<Signal>(signalType, 'signal');
const plain = z.custom<Plain>((value) => findNotPlain(value, 'input') === undefined, 'must be plain JSON data');
const simpleId = z.string().refine(isTaskId, ID_FORM);

export const nodeName = z.string().refine(isNodeId, 'not a valid node name');
export const taskId = z.string().refine(isFullTaskId, FULL_ID_FORM);
export const namespaceName = z.string().refine(isNamespace, `use ${NAMESPACE_FORM}`);
const quota = z.custom<Quota>(
  (value) => quotaType.check(value, 'quota') === undefined,
  'atOnce, starts, perMs, open and weight must be whole numbers',
);

export const LISTING_FIELDS = {
  service: simpleId.optional(),
  unlike: z
    .string()
    .max(32)
    .optional()
    .describe('The digest of an earlier response. The request then waits up to 10 s for a change.'),
};
export const CHOICE_FIELDS = {
  balance: z.enum(BALANCINGS).optional(),
  hashKey: z.string().max(HASH_KEY_LENGTH).optional(),
};

export const LOG_FIELDS = {
  after: z
    .string()
    .refine(isCursor, 'pass the "next" of an earlier page')
    .optional()
    .describe('The `next` of an earlier page.'),
  attempt: z.int().min(1).optional(),
  limit: z.int().min(1).max(LOG_LIMITS.pageLines).optional(),
  tail: z.int().min(1).max(LOG_LIMITS.pageLines).optional(),
};
/** See `RunSearch`. */
export const SEARCH_FIELDS = {
  name: shortText.optional().describe('Part of the task id, in any case.'),
  key: z.string().min(1).max(USER_KEY_BYTES).optional().describe('The dedupe key.'),
  error: shortText.optional().describe("Part of the last attempt's error, in any case."),
};
const timeMs = z.int().min(0);
export const searchedAttributes = z
  .record(shortText, z.string().max(ROLLOUT_LIMITS.attributeLength))
  .refine((all) => Object.keys(all).length <= ROLLOUT_LIMITS.attributes, `use at most ${ROLLOUT_LIMITS.attributes}`);

/** Wraps one of the actor runtime's type validators in a zod schema. */
function checkedBy<T>(type: { check(value: unknown, name: string): string | undefined }, name: string): z.ZodType<T> {
  return z.custom<T>((value) => type.check(value, name) === undefined, {
    error: ({ input }) => type.check(input, name),
  });
}

function request<Verb extends string, Fields extends z.ZodRawShape>(verb: Verb, fields: Fields) {
  return z.strictObject({ id: z.union([z.int(), z.string().max(100)]), verb: z.literal(verb), ...fields });
}

const controlRequest = z.discriminatedUnion('verb', [
  request('submit', {
    submissionId: shortText,
    task,
    trace: z
      .looseObject({})
      .transform(traceIn)
      .pipe(z.custom<TraceHeaders>(Boolean, 'has no well-formed traceparent or baggage'))
      .optional(),
    keepsSchedule: z.boolean().optional(),
    signal: signal.optional(),
  }),
  request('submit-row', { submissionId: shortText, task, outbox: shortText, epoch: z.int().min(0) }),
  request('outbox-rows', { outbox: shortText, after: shortText.optional() }),
  request('forget-rows', { outbox: shortText, rows: z.array(shortText) }),
  request('cancel', { executionId: shortText, force: z.boolean().optional() }),
  request('signal', { executionId: shortText, signal }),
  request('read-journal', {
    executionId: shortText,
    cursor: z.strictObject({ from: z.int().min(0), size: z.int().min(1) }).optional(),
  }),
  request('read-inbox', { executionId: shortText, after: z.int().min(0).optional() }),
  request('show', { executionId: shortText }),
  request('logs', { executionId: shortText, ...LOG_FIELDS }),
  request('list', {
    limit: z.int().min(1).max(1000),
    state: z.enum(EXECUTION_STATES).optional(),
    task: taskId.optional(),
    before: z.strictObject({ atMs: z.int(), executionId: z.string().max(300) }).optional(),
    workflows: z.boolean().optional(),
    namespace: namespaceName.optional(),
    ...SEARCH_FIELDS,
    attributes: searchedAttributes.optional(),
    fromMs: timeMs.optional(),
    toMs: timeMs.optional(),
  }),
  request('task-stats', {
    fromMs: timeMs,
    toMs: timeMs,
    name: SEARCH_FIELDS.name,
    namespace: namespaceName.optional(),
    sort: z.enum(TASK_ORDERS),
    limit: z.int().min(1).max(1000),
    offset: z.int().min(0),
  }),
  request('schedules', {
    limit: z.int().min(1).max(1000),
    after: taskId.optional(),
    task: taskId.optional(),
    namespace: namespaceName.optional(),
  }),
  request('ticks', { taskId, limit: z.int().min(1).max(LAST_TICKS_MAX) }),
  request('rollouts', { name: taskId.optional(), after: taskId.optional() }),
  request('change-version', {
    name: taskId,
    version: simpleId,
    change: z.enum(VERSION_CHANGES),
    force: z.boolean().optional(),
  }),
  request('register-instance', { registration }),
  request('deregister-instance', { service: simpleId, instance: simpleId }),
  request('instances', LISTING_FIELDS),
  request('choose-instance', { service: simpleId, ...CHOICE_FIELDS }),
  request('set-quota', { namespace: namespaceName, quota }),
  request('quotas', { namespace: namespaceName.optional(), after: namespaceName.optional() }),
  request('workers', {}),
  request('change-task', { name: taskId, change: z.enum(TASK_CHANGES) }),
  request('paused-tasks', { name: taskId.optional(), namespace: namespaceName.optional(), after: taskId.optional() }),
  request('change-schedule', { taskId, change: z.enum(SCHEDULE_CHANGES) }),
  request('backfill-schedule', { taskId, afterMs: z.int(), endMs: z.int() }),
  request('run-schedule', { taskId, submissionId: shortText }),
  request('retry-run', {
    executionId: shortText,
    submissionId: shortText,
    task: task.optional(),
    input: plain.optional(),
    inputTypes: plain.optional(),
  }),
  request('status', {}),
  request('diagnose', {}),
  request('change-members', {
    add: nodeName.optional(),
    remove: nodeName.optional(),
    asLearner: z.boolean().optional(),
  }),
  request('hand-over', { to: nodeName.optional() }),
  request('backup', { file: z.string().min(1).max(4096).refine(isAbsolute, 'must be an absolute path') }),
]);
export type ControlRequest = z.infer<typeof controlRequest>;

/** The requests of a remote application, which arrive as a stream of lines. */
const streamRequest = z.discriminatedUnion('verb', [
  ...controlRequest.options,
  request('hello', {}),
  request('result', { executionId: shortText }),
  request('held-back', { executionId: shortText }),
]);
export type StreamRequest = z.infer<typeof streamRequest>;
export type StreamRequestBody = WithoutId<StreamRequest>;

/** The URL prefix for remote clients. A client appends the command name (`verb`) and posts its request there. */
export const REMOTE_PATH = '/control/v1/';

/** The minimum role for each command over HTTP. Null means that the command works only on the local socket. */
export const REMOTE_ROLES: Readonly<Record<ControlRequest['verb'], NeededRole | null>> = Object.freeze({
  status: 'monitor',
  diagnose: 'monitor',
  show: FOLLOWS_RUNS,
  logs: FOLLOWS_RUNS,
  'read-journal': FOLLOWS_RUNS,
  'read-inbox': FOLLOWS_RUNS,
  list: 'reader',
  'task-stats': 'reader',
  workers: 'reader',
  quotas: 'reader',
  'paused-tasks': 'reader',
  schedules: 'reader',
  ticks: 'reader',
  submit: SUBMITS_RUNS,
  signal: SUBMITS_RUNS,
  'submit-row': SUBMITS_RUNS,
  'outbox-rows': SUBMITS_RUNS,
  'forget-rows': SUBMITS_RUNS,
  cancel: 'operator',
  rollouts: 'reader',
  'change-version': 'operator',
  // A worker resolves the services that its HTTP tasks call.
  instances: ['reader', 'worker'] as const,
  'choose-instance': ['reader', 'worker'] as const,
  'register-instance': 'operator',
  'deregister-instance': 'operator',
  'change-task': 'operator',
  'change-schedule': 'operator',
  'backfill-schedule': 'operator',
  'run-schedule': 'operator',
  'retry-run': SUBMITS_RUNS,
  'change-members': 'admin',
  'hand-over': 'admin',
  'set-quota': 'admin',
  backup: null,
});

export const STREAM_ROLES: Readonly<Record<StreamRequest['verb'], NeededRole | null>> = Object.freeze({
  ...REMOTE_ROLES,
  hello: ANY_ROLE,
  result: FOLLOWS_RUNS,
  'held-back': FOLLOWS_RUNS,
});

/** A request without its id, which the client assigns. */
export type ControlRequestBody = WithoutId<ControlRequest>;
type WithoutId<Request> = Request extends unknown ? Omit<Request, 'id'> : never;

export type ControlResult =
  | Exclude<SchedulerAnswer, { type: 'listed' }>
  | Listed
  | ({ readonly type: 'task-stats' } & WithGaps<TaskStatsPage>)
  | ({ readonly type: 'status'; readonly confinedTo?: string } & NodeStatus)
  | ({ readonly type: 'diagnosis' } & Diagnosis)
  /** `page` is null if there is no such run. */
  | { readonly type: 'logs'; readonly page: LogPage | null }
  | { readonly type: 'members-changed'; readonly voters: readonly string[] }
  | { readonly type: 'handed-over'; readonly leader: string }
  | { readonly type: 'backed-up'; readonly file: string };

export type ControlReply = { readonly ok: true; readonly result: ControlResult } | RequestFailure;
export type ControlResponse = { readonly id: number | string | null } & ControlReply;

type InvalidRequest = { readonly id: number | string | null; readonly fault: string };

export function parseRequest(line: string): ControlRequest | InvalidRequest {
  return parseLine(controlRequest, line);
}

export function parseStreamRequest(line: string): StreamRequest | InvalidRequest {
  return parseLine(streamRequest, line);
}

function parseLine<Request>(schema: z.ZodType<Request>, line: string): Request | InvalidRequest {
  let value: unknown;
  try {
    value = decodeLine(line);
  } catch (error) {
    return { id: null, fault: (error as Error).message };
  }
  const parsed = schema.safeParse(value);
  if (parsed.success) return parsed.data;
  const given = (value as { id?: unknown } | null)?.id;
  const id = typeof given === 'number' || typeof given === 'string' ? given : null;
  const [issue] = parsed.error.issues;
  if (issue === undefined) throw new TypeError('a failed parse must have an issue');
  const message = issueMessage(issue, { found: foundAt(value, issue.path) });
  return { id, fault: `${issue.path.join('.') || 'request'}: ${message}` };
}

function foundAt(value: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>((found, part) => (found as Record<PropertyKey, unknown> | null)?.[part], value);
}

export type Result<K extends ControlResult['type']> = Extract<ControlResult, { type: K }>;
