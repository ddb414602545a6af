import { plainSizeBytes } from '../../../runtime/schema/plain-value.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { COMMAND_LIMITS, VARIABLE_NAME, type CommandOptions } from '../../model/executors/command-options.js';
import {
  HASH_KEY_LENGTH,
  isGrpcTarget,
  readServiceUrl,
  SCRIPT_LIMITS,
  TARGET_FORM,
  type Balanced,
  type GrpcCall,
  type HttpRequest,
  type Script,
} from '../../model/executors/executor-fields.js';
import { ID_FORM, isTaskId, LIMITS } from '../../model/limits.js';
import type { WorkExecutor } from '../../model/task.js';
import { formOf, ownTypesOf } from '../../model/values/opaque.js';

export interface ExecutorError {
  readonly field: string;
  /** The name of the invalid header or variable, if the field is `headers` or `env`. */
  readonly key?: string;
  readonly message: string;
}

export function validateExecutor(executor: WorkExecutor): string | undefined {
  switch (executor.kind) {
    case 'function': {
      const { name, input, inputTypes } = executor;
      const form = formOf(inputTypes);
      if (form !== undefined && form !== 'verbatim' && (form !== 'json' || typeof input !== 'string'))
        return 'inputTypes: must be the name of a type, or an object with the types of the fields';
      const types = ownTypesOf(inputTypes);
      const error = validateSize(types === undefined ? input : [input, types], LIMITS.inputBytes);
      return error === undefined ? validateLength(name, LIMITS.functionNameLength) : `input: ${error}`;
    }
    case 'shell':
      return validateLength(executor.command, LIMITS.commandLength) ?? format(validateCommandOptions(executor));
    case 'http':
      return format(validateHttpRequest(executor));
    case 'script':
      return format(validateScript(executor) ?? validateCommandOptions(executor));
    case 'grpc':
      return format(validateGrpcCall(executor));
  }
}

function validateLength({ length }: string, maxLength: number): string | undefined {
  return length >= 1 && length <= maxLength
    ? undefined
    : `executor: the command or function name must have 1 to ${maxLength} characters`;
}

function format(error: ExecutorError | undefined): string | undefined {
  return error && `executor.${error.field}${error.key === undefined ? '' : `.${error.key}`}: ${error.message}`;
}

/** Checks a value's size. Returns undefined if it fits, and otherwise an error message without the value's name. */
export function validateSize(value: Plain, maxBytes: number): string | undefined {
  const bytes = plainSizeBytes(value);
  if (bytes <= maxBytes) return undefined;
  return (
    `is too large: it has ${bytes} bytes, and the limit is ${maxBytes} bytes (a character counts as 2, a number as 9); ` +
    'store large data elsewhere and pass a reference to it'
  );
}

/** The URL must not contain credentials, which belong in a header. */
const URL_FORM = /^https?:\/\/[^\s/?#@\\]+([/?#][^\s\\]*)?$/;
const HEADER_NAME = /^[A-Za-z0-9!#$%&'*+.^_`|~-]+$/;
/** Printable ASCII characters and tabs. */
const HEADER_VALUE = /^[\t\x20-\x7e]*$/;
const STATUS = /^[1-5](xx|\d\d)$/;

/** The worker sets these headers. They frame and route the request, or identify the attempt. */
const RESERVED_HEADERS =
  /^(host|connection|content-length|transfer-encoding|upgrade|expect|te|trailer|idempotency-key|orrery-.*)$/i;

export function validateHttpRequest(request: HttpRequest): ExecutorError | undefined {
  const { method, url, headers, body, done } = request;
  if (url.length > LIMITS.urlLength) return { field: 'url', message: `is longer than ${LIMITS.urlLength} characters` };
  if (!URL_FORM.test(url) && readServiceUrl(url) === undefined) {
    const form = url.startsWith('service:')
      ? 'service://billing/invoices, without a port'
      : 'https://example.org/hook, without credentials';
    return { field: 'url', message: `is not a valid URL; write one such as ${form} or spaces` };
  }
  const headerError = validateHeaders(headers);
  if (headerError !== undefined) return { field: 'headers', ...headerError };
  if (body.length > LIMITS.bodyLength)
    return { field: 'body', message: `is longer than ${LIMITS.bodyLength} characters` };
  if (body !== '' && (method === 'GET' || method === 'HEAD')) {
    return { field: 'body', message: `cannot be sent with ${method}; use POST, or remove it` };
  }
  const wrong = done.find((status) => !STATUS.test(status));
  if (done.length === 0 || done.length > LIMITS.listLength || wrong !== undefined) {
    return { field: 'done', message: 'must be a list of status codes, such as [2xx, 409]' };
  }
  return validateBalancing(request);
}

function validateHeaders(headers: HttpRequest['headers']): Omit<ExecutorError, 'field'> | undefined {
  const entries = Object.entries(headers);
  if (entries.length > LIMITS.headers)
    return { message: `has ${entries.length} headers; at most ${LIMITS.headers} are allowed` };
  for (const [header, value] of entries) {
    if (!HEADER_NAME.test(header)) return { key: header, message: 'is not a valid header name' };
    if (RESERVED_HEADERS.test(header)) return { key: header, message: 'is set by Orrery; remove it' };
    if (value.length > LIMITS.headerLength)
      return { key: header, message: `is longer than ${LIMITS.headerLength} characters` };
    if (!HEADER_VALUE.test(value))
      return { key: header, message: 'contains characters that are not allowed in a header; encode them' };
  }
  return undefined;
}

export function validateHashKey({ balance = 'hash', hashKey }: Balanced): string | undefined {
  if (hashKey === undefined) return undefined;
  if (balance !== 'hash') return `has no effect when "balance" is ${balance}; remove one of them`;
  return hashKey.length > HASH_KEY_LENGTH ? `is longer than ${HASH_KEY_LENGTH} characters` : undefined;
}

function validateBalancing(request: HttpRequest): ExecutorError | undefined {
  if ((request.balance ?? request.hashKey) !== undefined && readServiceUrl(request.url) === undefined) {
    return { field: 'url', message: 'must be service://NAME/path when "balance" or "hashKey" is set' };
  }
  const message = validateHashKey(request);
  return message === undefined ? undefined : { field: 'hashKey', message };
}

export function validateScript(script: Script): ExecutorError | undefined {
  const { sourceLength, args, argLength } = SCRIPT_LIMITS;
  if (!isTaskId(script.interpreter)) {
    return {
      field: 'interpreter',
      message: `must be the name of a configured interpreter, such as python; use ${ID_FORM}`,
    };
  }
  if (script.source === '' || script.source.length > sourceLength) {
    return { field: 'source', message: `must have 1 to ${sourceLength} characters` };
  }
  if (script.args.length > args || script.args.some((arg) => arg.length > argLength || arg.includes('\0'))) {
    return { field: 'args', message: `must be at most ${args} strings of up to ${argLength} characters, without NUL` };
  }
  return undefined;
}

/** Error messages never quote a variable's value, because it may be a secret and errors are logged. */
export function validateCommandOptions({
  env = {},
  cwd,
  shell,
  stdin = '',
}: CommandOptions): ExecutorError | undefined {
  const { pathLength, stdinLength } = COMMAND_LIMITS;
  for (const [field, path] of Object.entries({ cwd, shell })) {
    if (path !== undefined && (path.trim() === '' || path.length > pathLength || path.includes('\0')))
      return { field, message: `must be a path of 1 to ${pathLength} characters, without NUL` };
  }
  if (stdin.length > stdinLength) return { field: 'stdin', message: `is longer than ${stdinLength} characters` };
  const error = validateVariables(Object.entries(env));
  return error && { field: 'env', ...error };
}

function validateVariables(entries: readonly (readonly [string, string])[]): Omit<ExecutorError, 'field'> | undefined {
  const { variables, nameLength, envLength } = COMMAND_LIMITS;
  if (entries.length > variables)
    return { message: `has ${entries.length} variables; at most ${variables} are allowed` };
  let length = 0;
  for (const [key, value] of entries) {
    // The name is not quoted either: in `{ TOKEN=abc: '' }` it contains the value.
    if (key.length > nameLength || !VARIABLE_NAME.test(key) || key === '__proto__')
      return {
        message: `has an invalid name; use up to ${nameLength} letters, digits and "_", and do not start with a digit`,
      };
    if (key.startsWith('ORRERY_')) return { key, message: 'starts with ORRERY_, which is reserved; use another name' };
    if (value.includes('\0')) return { key, message: 'contains a NUL character; remove it' };
    length += key.length + value.length;
  }
  return length > envLength ? { message: `has ${length} characters; at most ${envLength} are allowed` } : undefined;
}

const METHOD = /^[A-Za-z_][\w.]{0,255}\/[A-Za-z_]\w{0,127}$/;
const METADATA_KEY = /^[a-z0-9][a-z0-9_.-]{0,127}$/;
/** These metadata keys are forbidden by HTTP/2, or are set by gRPC or Orrery. */
const RESERVED_METADATA =
  /^(host|te|upgrade|keep-alive|(proxy-)?connection|transfer-encoding|http2-settings|idempotency-key|(content|grpc|orrery)-.*)$/;

/** Does not check that the request matches the method's message type, because only the worker can do that. */
export function validateGrpcCall(call: GrpcCall): ExecutorError | undefined {
  const { target, method, request, metadata, done } = call;
  if (!isGrpcTarget(target)) return { field: 'target', message: `write ${TARGET_FORM}` };
  if (!METHOD.test(method)) return { field: 'method', message: 'write package.Service/Method' };
  if (typeof request !== 'object' || Array.isArray(request) || JSON.stringify(request).length > LIMITS.bodyLength) {
    return {
      field: 'request',
      message: `must be a map of the message's fields, at most ${LIMITS.bodyLength} characters as JSON`,
    };
  }
  if (new Set(done).size < done.length) return { field: 'done', message: 'lists a status twice; remove one' };
  const message = validateMetadata(Object.entries(metadata));
  return message === undefined ? undefined : { field: 'metadata', message };
}

/** Error messages never quote a metadata value, because it may be a secret and errors are logged. */
function validateMetadata(entries: readonly (readonly [string, string])[]): string | undefined {
  if (entries.length > LIMITS.headers) return `has ${entries.length} keys; at most ${LIMITS.headers} are allowed`;
  for (const [key, value] of entries) {
    if (!METADATA_KEY.test(key) || key.endsWith('-bin')) {
      return `${JSON.stringify(key.slice(0, 128))} is not a valid key; use lowercase letters, digits and "-", and do not end it with "-bin"`;
    }
    if (RESERVED_METADATA.test(key)) return `"${key}" is reserved; remove it`;
    if (value.length > LIMITS.headerLength || /[^\x20-\x7e]/.test(value)) {
      return `the value of "${key}" must be at most ${LIMITS.headerLength} printable ASCII characters`;
    }
  }
  return undefined;
}
