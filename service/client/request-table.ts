import type { z } from 'zod';
import type { Plain } from '../../runtime/schema/data.js';
import {
  EXECUTION_STATES,
  type BALANCINGS,
  type HandlerOptions,
  type Quota,
  type TaskDefinition,
  type TraceHeaders,
} from '../../scheduler/model/index.js';
import {
  LAST_TICKS_MAX,
  SCHEDULE_CHANGES,
  TASK_CHANGES,
  VERSION_CHANGES,
  type Registration,
  type Signal,
} from '../../scheduler/requests/index.js';
import { TASK_ORDERS } from './node-archive.js';
import { ANY_ROLE, FOLLOWS_RUNS, RESOLVES_SERVICES, ROLES, SUBMITS_RUNS, type NeededRole } from './roles.js';

/**
 * How a request is retried:
 * - `read` has no effect.
 * - `watch` is a read that the member holds until something happens. It has no timeout.
 * - `idempotent` is resent even if it may have taken effect. It sets a value, or carries an id that is deduplicated.
 * - `once` is not, because a repeat would get a different response.
 */
export type RequestKind = 'read' | 'watch' | 'idempotent' | 'once';

/**
 * How a field is confined to the namespace of a token:
 * - `name` gets the namespace as a prefix, unless it has one. The same goes for the names in a task `definition`.
 * - `id` comes from the cluster, so it must have the prefix.
 * - `filter` is set to the namespace.
 */
export type FieldScope = 'name' | 'definition' | 'id' | 'filter';

export interface RequestRow {
  /** The role that is needed over HTTP. Null if the request works only on the control socket. */
  readonly role: NeededRole | null;
  readonly kind: RequestKind;
  /** The fields to confine for a token that has a namespace. Without `scope`, such a token is refused. */
  readonly scope?: Readonly<Record<string, FieldScope>>;
  /** Set if the response can hold many records. */
  readonly isPaged?: true;
  /** Set if only `/api/v1/requests` takes the request. */
  readonly isStreamOnly?: true;
  readonly fields: (types: FieldTypes) => z.ZodRawShape;
}

type Optional<Fields> = { readonly [Name in keyof Fields]: z.ZodOptional<z.ZodType<Fields[Name]>> };
type StringTypes = Record<
  'shortText' | 'simpleId' | 'taskId' | 'nodeName' | 'namespaceName' | 'absolutePath',
  z.ZodString
>;

/** The validators of fields. The server passes them in, so that a client can read the table without loading zod. */
export interface FieldTypes extends Readonly<StringTypes> {
  readonly z: typeof z;
  readonly timeMs: z.ZodNumber;
  readonly plain: z.ZodType<Plain>;
  readonly task: z.ZodType<TaskDefinition>;
  readonly trace: z.ZodType<TraceHeaders>;
  readonly signal: z.ZodType<Signal>;
  readonly registration: z.ZodType<Registration>;
  readonly quota: z.ZodType<Quota>;
  readonly handlerOptions: z.ZodType<HandlerOptions>;
  readonly searchedAttributes: z.ZodType<Record<string, string>>;
  readonly LOG_FIELDS: Optional<{ after: string; attempt: number; limit: number; tail: number }>;
  readonly SEARCH_FIELDS: Optional<{ name: string; key: string; error: string }>;
  readonly LISTING_FIELDS: Optional<{ service: string; unlike: string }>;
  readonly CHOICE_FIELDS: Optional<{ balance: (typeof BALANCINGS)[number]; hashKey: string }>;
}

/** See `MatchingChange`. */
export const MATCHING_CURSOR = /^\d(,\d{1,15},[ -~]{0,512})?$/;

const filterFields = ({ z, taskId, namespaceName, timeMs, searchedAttributes, SEARCH_FIELDS }: FieldTypes) => ({
  state: z.enum(EXECUTION_STATES).optional(),
  task: taskId.optional(),
  namespace: namespaceName.optional(),
  ...SEARCH_FIELDS,
  attributes: searchedAttributes.optional(),
  fromMs: timeMs.optional(),
  toMs: timeMs.optional(),
});

/**
 * Every request that a node takes from the CLI or a remote application. `ControlVerbs` handles some, and passes the
 * others to the API actor as the message of the same name.
 */
export const REQUESTS = Object.freeze({
  submit: {
    role: SUBMITS_RUNS,
    kind: 'idempotent',
    scope: { task: 'definition' },
    fields: ({ z, shortText, task, trace, signal }) => ({
      submissionId: shortText,
      task,
      trace: trace.optional(),
      keepsSchedule: z.boolean().optional(),
      signal: signal.optional(),
    }),
  },
  'submit-row': {
    role: SUBMITS_RUNS,
    kind: 'idempotent',
    scope: { task: 'definition', outbox: 'name' },
    fields: ({ z, shortText, task }) => ({ submissionId: shortText, task, outbox: shortText, epoch: z.int().min(0) }),
  },
  'outbox-rows': {
    role: SUBMITS_RUNS,
    kind: 'read',
    scope: { outbox: 'name' },
    fields: ({ shortText }) => ({ outbox: shortText, after: shortText.optional() }),
  },
  'forget-rows': {
    role: SUBMITS_RUNS,
    kind: 'idempotent',
    scope: { outbox: 'name' },
    fields: ({ z, shortText }) => ({ outbox: shortText, rows: z.array(shortText) }),
  },
  cancel: {
    role: 'operator',
    kind: 'once',
    scope: { executionId: 'id' },
    fields: ({ z, shortText }) => ({ executionId: shortText, force: z.boolean().optional() }),
  },
  signal: {
    role: SUBMITS_RUNS,
    kind: 'idempotent',
    scope: { executionId: 'name' },
    fields: ({ shortText, signal }) => ({ executionId: shortText, signal }),
  },
  'read-journal': {
    role: FOLLOWS_RUNS,
    kind: 'read',
    scope: { executionId: 'id' },
    isPaged: true,
    fields: ({ z, shortText }) => ({
      executionId: shortText,
      cursor: z.strictObject({ from: z.int().min(0), size: z.int().min(1) }).optional(),
    }),
  },
  'read-inbox': {
    role: FOLLOWS_RUNS,
    kind: 'read',
    scope: { executionId: 'id' },
    isPaged: true,
    fields: ({ z, shortText }) => ({ executionId: shortText, after: z.int().min(0).optional() }),
  },
  show: {
    role: FOLLOWS_RUNS,
    kind: 'read',
    scope: { executionId: 'id' },
    fields: ({ shortText }) => ({ executionId: shortText }),
  },
  logs: {
    role: FOLLOWS_RUNS,
    kind: 'read',
    scope: { executionId: 'id' },
    isPaged: true,
    fields: ({ shortText, LOG_FIELDS }) => ({ executionId: shortText, ...LOG_FIELDS }),
  },
  list: {
    role: 'reader',
    kind: 'read',
    scope: { namespace: 'filter' },
    isPaged: true,
    fields: ({ z, ...types }) => ({
      limit: z.int().min(1).max(1000),
      before: z.strictObject({ atMs: z.int(), executionId: z.string().max(300) }).optional(),
      workflows: z.boolean().optional(),
      ...filterFields({ z, ...types }),
    }),
  },
  'change-matching': {
    role: 'operator',
    kind: 'once',
    scope: { namespace: 'filter' },
    fields: ({ z, ...types }) => ({
      change: z.enum(['cancel', 'retry']),
      fresh: z.boolean().optional(),
      fromFailedStep: z.boolean().optional(),
      dryRun: z.boolean().optional(),
      force: z.boolean().optional(),
      cursor: z.string().regex(MATCHING_CURSOR).optional(),
      ...filterFields({ z, ...types }),
    }),
  },
  'task-stats': {
    role: 'reader',
    kind: 'read',
    scope: { namespace: 'filter' },
    fields: ({ z, namespaceName, timeMs, SEARCH_FIELDS }) => ({
      fromMs: timeMs,
      toMs: timeMs,
      name: SEARCH_FIELDS.name,
      namespace: namespaceName.optional(),
      sort: z.enum(TASK_ORDERS),
      limit: z.int().min(1).max(1000),
      offset: z.int().min(0),
    }),
  },
  schedules: {
    role: 'reader',
    kind: 'read',
    scope: { namespace: 'filter' },
    isPaged: true,
    fields: ({ z, taskId, namespaceName }) => ({
      limit: z.int().min(1).max(1000),
      after: taskId.optional(),
      task: taskId.optional(),
      namespace: namespaceName.optional(),
    }),
  },
  ticks: {
    role: 'reader',
    kind: 'read',
    scope: { taskId: 'name' },
    fields: ({ z, taskId }) => ({ taskId, limit: z.int().min(1).max(LAST_TICKS_MAX) }),
  },
  rollouts: {
    role: 'reader',
    kind: 'read',
    scope: { name: 'name' },
    fields: ({ taskId }) => ({ name: taskId.optional(), after: taskId.optional() }),
  },
  'change-version': {
    role: 'operator',
    kind: 'once',
    scope: { name: 'name' },
    fields: ({ z, simpleId, taskId }) => ({
      name: taskId,
      version: simpleId,
      change: z.enum(VERSION_CHANGES),
      force: z.boolean().optional(),
    }),
  },
  'register-instance': { role: 'operator', kind: 'idempotent', fields: ({ registration }) => ({ registration }) },
  'deregister-instance': {
    role: 'operator',
    kind: 'once',
    fields: ({ simpleId }) => ({ service: simpleId, instance: simpleId }),
  },
  instances: { role: RESOLVES_SERVICES, kind: 'read', fields: ({ LISTING_FIELDS }) => LISTING_FIELDS },
  'choose-instance': {
    role: RESOLVES_SERVICES,
    kind: 'read',
    fields: ({ simpleId, CHOICE_FIELDS }) => ({ service: simpleId, ...CHOICE_FIELDS }),
  },
  'declare-handlers': {
    role: 'worker',
    kind: 'idempotent',
    scope: { namespace: 'filter' },
    fields: ({ z, shortText, handlerOptions, namespaceName }) => ({
      handlers: z.array(z.strictObject({ name: shortText, options: handlerOptions, isPlain: z.boolean().optional() })),
      namespace: namespaceName.optional(),
    }),
  },
  'set-quota': {
    role: 'admin',
    kind: 'idempotent',
    fields: ({ namespaceName, quota }) => ({ namespace: namespaceName, quota }),
  },
  quotas: {
    role: 'reader',
    kind: 'read',
    scope: { namespace: 'filter' },
    fields: ({ namespaceName }) => ({ namespace: namespaceName.optional(), after: namespaceName.optional() }),
  },
  workers: { role: 'reader', kind: 'read', scope: {}, fields: () => ({}) },
  'change-task': {
    role: 'operator',
    kind: 'idempotent',
    scope: { name: 'name' },
    fields: ({ z, taskId }) => ({ name: taskId, change: z.enum(TASK_CHANGES) }),
  },
  'paused-tasks': {
    role: 'reader',
    kind: 'read',
    scope: { name: 'name', namespace: 'filter' },
    fields: ({ taskId, namespaceName }) => ({
      name: taskId.optional(),
      namespace: namespaceName.optional(),
      after: taskId.optional(),
    }),
  },
  'change-schedule': {
    role: 'operator',
    kind: 'once',
    scope: { taskId: 'name' },
    fields: ({ z, taskId }) => ({ taskId, change: z.enum(SCHEDULE_CHANGES) }),
  },
  'backfill-schedule': {
    role: 'operator',
    kind: 'once',
    scope: { taskId: 'name' },
    fields: ({ z, taskId }) => ({ taskId, afterMs: z.int(), endMs: z.int(), fresh: z.boolean().optional() }),
  },
  'run-schedule': {
    role: 'operator',
    kind: 'idempotent',
    scope: { taskId: 'name' },
    fields: ({ shortText, taskId }) => ({ taskId, submissionId: shortText }),
  },
  'retry-run': {
    role: SUBMITS_RUNS,
    kind: 'idempotent',
    scope: { executionId: 'id' },
    fields: ({ z, shortText, plain, task }) => ({
      executionId: shortText,
      submissionId: shortText,
      task: task.optional(),
      input: plain.optional(),
      inputTypes: plain.optional(),
      fresh: z.boolean().optional(),
      repeat: z.array(z.string()).optional(),
      keepOthers: z.boolean().optional(),
      fromFailedStep: z.boolean().optional(),
    }),
  },
  'preview-retry': {
    role: FOLLOWS_RUNS,
    kind: 'read',
    scope: { executionId: 'id' },
    isPaged: true,
    fields: ({ z, shortText }) => ({
      executionId: shortText,
      repeat: z.array(z.string()).optional(),
      keepOthers: z.boolean().optional(),
    }),
  },
  status: { role: 'monitor', kind: 'read', scope: {}, fields: () => ({}) },
  diagnose: { role: 'monitor', kind: 'read', scope: {}, fields: () => ({}) },
  'change-members': {
    role: 'admin',
    kind: 'once',
    fields: ({ z, nodeName }) => ({
      add: nodeName.optional(),
      remove: nodeName.optional(),
      asLearner: z.boolean().optional(),
    }),
  },
  'hand-over': { role: 'admin', kind: 'once', fields: ({ nodeName }) => ({ to: nodeName.optional() }) },
  tokens: { role: 'admin', kind: 'read', fields: () => ({}) },
  'create-token': {
    role: 'admin',
    kind: 'idempotent',
    fields: ({ z, simpleId, namespaceName }) => ({
      name: simpleId,
      role: z.enum(ROLES),
      namespace: namespaceName.optional(),
      sha256: z.string().regex(/^[0-9a-f]{64}$/),
      created: z.iso.datetime(),
      expires: z.iso.datetime().optional(),
    }),
  },
  'revoke-token': { role: 'admin', kind: 'once', fields: ({ simpleId }) => ({ name: simpleId }) },
  backup: { role: null, kind: 'once', fields: ({ absolutePath }) => ({ file: absolutePath }) },
  hello: { role: ANY_ROLE, kind: 'read', scope: {}, isStreamOnly: true, fields: () => ({}) },
  result: {
    role: FOLLOWS_RUNS,
    kind: 'watch',
    scope: { executionId: 'id' },
    isStreamOnly: true,
    fields: ({ shortText }) => ({ executionId: shortText }),
  },
  'held-back': {
    role: FOLLOWS_RUNS,
    kind: 'read',
    scope: { executionId: 'id' },
    isPaged: true,
    isStreamOnly: true,
    fields: ({ shortText }) => ({ executionId: shortText }),
  },
} satisfies Record<string, RequestRow>);

export type Verb = keyof typeof REQUESTS;

export function rowOf(verb: Verb): RequestRow {
  return REQUESTS[verb];
}

export function isWrite(kind: RequestKind): boolean {
  return kind === 'idempotent' || kind === 'once';
}
