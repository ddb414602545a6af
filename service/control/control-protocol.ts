import { isAbsolute } from 'node:path';
import { z } from 'zod';
import { isNodeId } from '../../runtime/actor/address.js';
import { findNotPlain, type Plain } from '../../runtime/schema/data.js';
import {
  registrationType,
  signalType,
  type Registration,
  type SchedulerAnswer,
  type Signal,
} from '../../scheduler/requests/index.js';
import {
  BALANCINGS,
  FULL_ID_FORM,
  HASH_KEY_LENGTH,
  ID_FORM,
  isFullTaskId,
  isNamespace,
  isTaskId,
  NAMESPACE_FORM,
  handlerOptionsType,
  quotaType,
  type HandlerOptions,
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
import { REQUESTS, rowOf, type FieldTypes, type Verb } from '../client/request-table.js';
import type { Caller } from '../client/roles.js';
import { decodeOpaqueLine } from './wire.js';
import type { Diagnosis } from '../status/diagnosis.js';
import type { NodeStatus } from '../status/node-status.js';
import type { TaskStatsPage, WithGaps } from '../client/node-archive.js';
import type { RetryPreview } from '../client/retry-preview.js';
import type { MatchingPage } from '../client/matching-runs.js';
import type { Listed } from '../client/run-search.js';
import type { RequestFailure } from '../client/scheduler-client.js';

const shortText = z.string().min(1).max(300);
const task = checkedBy<TaskDefinition>(taskDefinitionType, 'task');
const registration = checkedBy<Registration>(registrationType, 'registration');
const signal = checkedBy<Signal>(signalType, 'signal');
const plain = z.custom<Plain>((value) => findNotPlain(value, 'input') === undefined, 'must be plain JSON data');
const requestId = z.union([z.int(), z.string().max(100)]);
const absolutePath = z.string().min(1).max(4096).refine(isAbsolute, 'must be an absolute path');
const trace = z
  .looseObject({})
  .transform(traceIn)
  .pipe(z.custom<TraceHeaders>(Boolean, 'has no well-formed traceparent or baggage'));
const simpleId = z.string().refine(isTaskId, ID_FORM);

export const nodeName = z.string().refine(isNodeId, 'not a valid node name');
export const taskId = z.string().refine(isFullTaskId, FULL_ID_FORM);
export const namespaceName = z.string().refine(isNamespace, `use ${NAMESPACE_FORM}`);
const handlerOptions = z.custom<HandlerOptions>(
  (value) => handlerOptionsType.check(value, 'options') === undefined,
  'are not the options of a task',
);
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

const FIELD_TYPES: FieldTypes = {
  z,
  shortText,
  simpleId,
  taskId,
  nodeName,
  namespaceName,
  absolutePath,
  timeMs,
  plain,
  task,
  trace,
  signal,
  registration,
  quota,
  handlerOptions,
  searchedAttributes,
  LOG_FIELDS,
  SEARCH_FIELDS,
  LISTING_FIELDS,
  CHOICE_FIELDS,
};

type Rows = typeof REQUESTS;
type RequestOf<Name extends Verb> = Name extends unknown
  ? z.infer<z.ZodObject<{ id: typeof requestId; verb: z.ZodLiteral<Name> } & ReturnType<Rows[Name]['fields']>>>
  : never;
type ControlVerb = { [Name in Verb]: Rows[Name] extends { isStreamOnly: true } ? never : Name }[Verb];

function schemaOf<Name extends Verb>(verbs: readonly Name[]): z.ZodType<RequestOf<Name>> {
  const [first, ...others] = verbs.map((verb) =>
    z.strictObject({ id: requestId, verb: z.literal(verb), ...rowOf(verb).fields(FIELD_TYPES) }),
  );
  return z.discriminatedUnion('verb', [first!, ...others]) as z.ZodType as z.ZodType<RequestOf<Name>>;
}

const VERBS = Object.keys(REQUESTS) as readonly Verb[];
export const CONTROL_VERBS = VERBS.filter((verb): verb is ControlVerb => rowOf(verb).isStreamOnly !== true);
/** The schemas are built on first use, because many nodes need only one. */
let controlRequest: z.ZodType<ControlRequest> | undefined;
let streamRequest: z.ZodType<StreamRequest> | undefined;

export type ControlRequest = RequestOf<ControlVerb>;
/** The requests of a remote application, which arrive as a stream of lines. */
export type StreamRequest = RequestOf<Verb>;
export type StreamRequestBody = WithoutId<StreamRequest>;

/** A request without its id, which the client assigns. */
export type ControlRequestBody = WithoutId<ControlRequest>;
type WithoutId<Request> = Request extends unknown ? Omit<Request, 'id'> : never;

/** `source` is `file` for a token in the file of the member that responds. */
export type TokenSummary = Caller & {
  readonly created: string;
  readonly expires?: string;
  readonly source: 'cluster' | 'file';
};

export type ControlResult =
  | Exclude<SchedulerAnswer, { type: 'listed' }>
  | Listed
  | ({ readonly type: 'matching-changed' } & MatchingPage)
  | ({ readonly type: 'retry-preview' } & RetryPreview)
  | ({ readonly type: 'task-stats' } & WithGaps<TaskStatsPage>)
  | ({ readonly type: 'status'; readonly confinedTo?: string } & NodeStatus)
  | ({ readonly type: 'diagnosis' } & Diagnosis)
  /** `page` is null if there is no such run. */
  | { readonly type: 'logs'; readonly page: LogPage | null }
  | { readonly type: 'members-changed'; readonly voters: readonly string[] }
  | { readonly type: 'tokens'; readonly tokens: readonly TokenSummary[] }
  | { readonly type: 'token-changed' }
  | { readonly type: 'handed-over'; readonly leader: string }
  | { readonly type: 'backed-up'; readonly file: string };

export type ControlReply = { readonly ok: true; readonly result: ControlResult } | RequestFailure;
export type ControlResponse = { readonly id: number | string | null } & ControlReply;

type InvalidRequest = { readonly id: number | string | null; readonly fault: string };

export function parseRequest(line: string): ControlRequest | InvalidRequest {
  return parseLine((controlRequest ??= schemaOf(CONTROL_VERBS)), line);
}

export function parseStreamRequest(line: string): StreamRequest | InvalidRequest {
  return parseLine((streamRequest ??= schemaOf(VERBS)), line);
}

function parseLine<Request>(schema: z.ZodType<Request>, line: string): Request | InvalidRequest {
  let value: unknown;
  try {
    value = decodeOpaqueLine(line);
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
