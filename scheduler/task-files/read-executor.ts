import {
  BALANCINGS,
  GRPC_STATUSES,
  HASH_KEY_LENGTH,
  HTTP_METHODS,
  SCRIPT_LIMITS,
  TARGET_FORM,
  type GrpcCall,
  type HttpRequest,
  type Script,
} from '../model/executors/executor-fields.js';
import { LIMITS } from '../model/limits.js';
import type { WorkExecutor } from '../model/task.js';
import {
  validateCommandOptions,
  validateGrpcCall,
  validateHttpRequest,
  validateScript,
  validateSize,
  type ExecutorError,
} from '../definitions/validate/validate-executor.js';
import { describe, itemsOf, scalarOf, type Field, type FieldReader, type Fields } from './field-reader.js';
import { COMMAND_LIMITS, type CommandOptions } from '../model/executors/command-options.js';
import { mapExecutors, someExecutor, type WorkTree } from '../model/workflow/sub-workflows.js';

export const RUN_FIELDS = ['shell', 'function', 'input', 'http', 'script', 'grpc'] as const;
export const HTTP_FIELDS = ['method', 'url', 'headers', 'body', 'json', 'done', 'balance', 'hashKey'] as const;
export const SCRIPT_FIELDS = ['interpreter', 'source', 'args'] as const;
export const GRPC_FIELDS = ['target', 'method', 'request', 'metadata', 'done'] as const;

const UNREADABLE: WorkExecutor = Object.freeze({ kind: 'shell', command: '' });

export function readExecutor(reader: FieldReader, run: Field | undefined): WorkExecutor {
  if (run === undefined) return UNREADABLE;
  const fields = reader.map(run, RUN_FIELDS);
  const { shell, function: named, input, http, script, grpc } = Object.fromEntries(fields);
  if ((script ?? grpc) !== undefined && fields.size > 1) {
    reader.report(
      run,
      `has ${[...fields.keys()].join(' and ')}; "script" and "grpc" cannot be combined with other fields`,
    );
  }
  if (script !== undefined) return { kind: 'script', ...readScript(reader, script) };
  if (grpc !== undefined) return { kind: 'grpc', ...readGrpcCall(reader, grpc) };
  const kinds = ['shell', 'function', 'http'].filter((kind) => fields.has(kind));
  if (kinds.length !== 1) {
    const found = kinds.length === 0 ? 'none; add one' : `${kinds.join(' and ')}; keep one`;
    if (run.node.kind === 'map')
      reader.report(run, `needs exactly one of shell, function, http, script, grpc, found ${found}`);
    return UNREADABLE;
  }
  if (named !== undefined) return readFunctionCall(reader, named, input);
  if (input !== undefined) {
    const place = http === undefined ? 'put the data in the command' : 'put the data in "body" or "json"';
    reader.report(input, `only a function takes an input; ${place}`);
  }
  if (http !== undefined) return { kind: 'http', ...readHttp(reader, http) };
  const command = reader.nonEmptyString(shell, LIMITS.commandLength, 'write the command, such as "exit 0"');
  return { kind: 'shell', command };
}

function readFunctionCall(reader: FieldReader, named: Field, inputField: Field | undefined): WorkExecutor {
  const name = reader.nonEmptyString(
    named,
    LIMITS.functionNameLength,
    'name a function that is registered on the workers',
  );
  const input = reader.plain(inputField);
  const error = validateSize(input, LIMITS.inputBytes);
  if (inputField !== undefined && error !== undefined) reader.report(inputField, error);
  return { kind: 'function', name, input };
}

/** `http` is either a URL to GET or a map. */
function readHttp(reader: FieldReader, field: Field): HttpRequest {
  const fields = field.node.kind === 'scalar' ? new Map([['url', field]]) : reader.map(field, HTTP_FIELDS);
  const { method, json, body, done, balance, hashKey } = Object.fromEntries(fields);
  const url = reader.string(reader.required(field, fields, 'url', 'give the URL to call'), LIMITS.urlLength);
  if (json !== undefined && body !== undefined)
    reader.report(json, 'cannot be combined with "body"; remove one of them');
  const headers = readHeaders(reader, fields.get('headers'));
  const hasType = Object.keys(headers).some((name) => name.toLowerCase() === 'content-type');
  const request = {
    method: reader.oneOf(method, HTTP_METHODS) ?? ((json ?? body) === undefined ? 'GET' : 'POST'),
    url,
    headers: json === undefined || hasType ? headers : { ...headers, 'content-type': 'application/json' },
    body: json === undefined ? reader.string(body, LIMITS.bodyLength) : JSON.stringify(reader.plain(json)),
    done: done === undefined ? ['2xx'] : itemsOf(done).map((status) => String(scalarOf(status))),
    ...(balance && { balance: reader.oneOf(balance, BALANCINGS) ?? 'hash' }),
    ...(hashKey && { hashKey: reader.string(hashKey, HASH_KEY_LENGTH) }),
  };
  // A missing or unreadable URL has already been reported.
  if (url !== '' || scalarOf(fields.get('url')) === '')
    reportAtField(reader, json ?? field, fields, validateHttpRequest(request));
  return request;
}

/** Error messages never quote a header's value, because it may be a secret and errors are logged. */
function readHeaders(reader: FieldReader, field: Field | undefined): Record<string, string> {
  const error = 'expected a map of names and values, such as { x-team: accounting }';
  return reader.record(field, error, (value) => reader.string(value, LIMITS.headerLength));
}

function readScript(reader: FieldReader, field: Field): Script {
  const errorsBefore = reader.errors.length;
  const fields = reader.map(field, SCRIPT_FIELDS);
  const interpreter = reader.required(
    field,
    fields,
    'interpreter',
    'name an interpreter that is configured on the workers, such as python',
  );
  const source = reader.required(field, fields, 'source', 'give the source code of the script');
  const args = fields.get('args');
  const script = {
    interpreter: reader.string(interpreter, LIMITS.idLength),
    source: reader.string(source, SCRIPT_LIMITS.sourceLength),
    args: args?.node.kind === 'list' ? itemsOf(args).map((arg) => reader.string(arg, SCRIPT_LIMITS.argLength)) : [],
  };
  if (args !== undefined && args.node.kind !== 'list') {
    reader.report(args, `expected a list such as [--month, '12'], found ${describe(args.node)}`);
  }
  if (reader.errors.length === errorsBefore) reportAtField(reader, field, fields, validateScript(script));
  return script;
}

function readGrpcCall(reader: FieldReader, field: Field): GrpcCall {
  const errorsBefore = reader.errors.length;
  const fields = reader.map(field, GRPC_FIELDS);
  const done = fields.get('done');
  const call = {
    target: reader.string(reader.required(field, fields, 'target', `write ${TARGET_FORM}`), LIMITS.urlLength),
    method: reader.string(reader.required(field, fields, 'method', 'write package.Service/Method'), LIMITS.urlLength),
    request: reader.plain(fields.get('request')),
    metadata: readHeaders(reader, fields.get('metadata')),
    done:
      done === undefined ? [] : itemsOf(done).map(({ node }) => reader.oneOf({ ...done, node }, GRPC_STATUSES) ?? 'OK'),
  };
  if (reader.errors.length === errorsBefore) reportAtField(reader, field, fields, validateGrpcCall(call));
  return call;
}

/** Reports `error` at the position of the invalid field, or at `fallback` if the file does not have that field. */
function reportAtField(reader: FieldReader, fallback: Field, fields: Fields, error: ExecutorError | undefined): void {
  if (error === undefined) return;
  const { node, path } = fields.get(error.field) ?? fallback;
  reader.report({ node, path: error.key === undefined ? path : `${path}.${error.key}` }, error.message);
}

export const COMMAND_FIELDS = ['env', 'cwd', 'shell', 'stdin'] as const;

/**
 * Reads the `env`, `cwd`, `shell` and `stdin` of a task, step or compensation. Applies them to every command and script
 * in it. The options of nested work take precedence.
 */
export function withCommandOptions<Work extends WorkTree>(reader: FieldReader, fields: Fields, work: Work): Work {
  if (!COMMAND_FIELDS.some((name) => fields.has(name))) return work;
  const hasCommand = someExecutor(work, ({ kind }) => kind === 'shell');
  const hasScript = someExecutor(work, ({ kind }) => kind === 'script');
  for (const name of COMMAND_FIELDS) {
    const field = fields.get(name);
    if (field === undefined || hasCommand || (hasScript && name !== 'shell')) continue;
    const kinds = name === 'shell' ? 'shell commands' : 'shell commands and scripts';
    reader.report(field, `applies only to ${kinds}, and none runs here; remove it`);
  }
  const options = readCommandOptions(reader, fields);
  return mapExecutors(work, (executor) => withDefaults(executor, options));
}

function readCommandOptions(reader: FieldReader, fields: Fields): CommandOptions {
  const errorsBefore = reader.errors.length;
  const { env, cwd, shell, stdin } = Object.fromEntries(fields);
  const variables = reader.record(env, 'expected a map of names and values, such as { LANG: C.UTF-8 }', (value) =>
    readVariable(reader, value),
  );
  const options = {
    ...(Object.keys(variables).length > 0 && { env: variables }),
    ...(cwd && { cwd: reader.string(cwd, COMMAND_LIMITS.pathLength) }),
    ...(stdin && { stdin: reader.string(stdin, COMMAND_LIMITS.stdinLength) }),
    ...(shell && { shell: reader.string(shell, COMMAND_LIMITS.pathLength) }),
  };
  const error = reader.errors.length === errorsBefore ? validateCommandOptions(options) : undefined;
  if (error === undefined) return options;
  const { node, path } = fields.get(error.field)!;
  const entry = node.kind === 'map' ? node.entries.find(({ key }) => key === error.key) : undefined;
  reader.report({ node, path: entry ? `${path}.${entry.key}` : path }, error.message, entry?.keyAt);
  return options;
}

/** A number keeps its spelling, so `3.10` stays `3.10`. No error quotes the value, because it may be a secret. */
function readVariable(reader: FieldReader, field: Field): string {
  const { node } = field;
  if (node.kind !== 'scalar' || node.value === null)
    return reader.report(field, "expected a string; put the value in quotes, or write '' for an empty one") ?? '';
  return typeof node.value === 'string'
    ? reader.string(field, COMMAND_LIMITS.envLength)
    : (node.written ?? String(node.value));
}

function withDefaults(executor: WorkExecutor, { shell, ...shared }: CommandOptions): WorkExecutor {
  if (executor.kind !== 'shell' && executor.kind !== 'script') return executor;
  return {
    ...shared,
    ...(executor.kind === 'shell' && shell !== undefined && { shell }),
    ...executor,
    ...(shared.env && { env: { ...shared.env, ...executor.env } }),
  };
}
