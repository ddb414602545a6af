import { readFileSync } from 'node:fs';
import type { ChannelCredentials, Client, Metadata, ServiceError } from '@grpc/grpc-js';
import type { Type } from 'protobufjs';
import type { Plain } from '../../../runtime/schema/data.js';
import { NodeSetupError } from '../../../runtime/node/index.js';
import {
  GRPC_STATUSES,
  PERMANENT_FAILURE,
  type AttemptResult,
  type GrpcCall,
  type WorkInput,
} from '../../../scheduler/model/index.js';
import { answerIn, isObject, type Answer } from '../../../scheduler/workflows/index.js';
import { loadLibraries, withoutAddressAsServerName, type Libraries } from '../../packaging/grpc-libraries.js';
import { thrownText } from '../../process/user-code.js';
import type { GrpcConfig } from '../../config/executors-config.js';
import { attemptHeaders, formatFailure, rejectWork, type Executor, type RunningWork } from '../executor.js';
import { failure, resultOfReturnValue, withinShortLimit } from '../function/function-result.js';
import { waitOf } from '../retry-advice.js';
import { decodeMessage, encodeMessage } from './message-codec.js';
import { loadMethods, type UnaryMethod } from './methods.js';
import { validateMessage } from './validate-message.js';

/** Each attempt makes exactly one call on its own connection, directly to the allowed target. */
const CHANNEL_OPTIONS = Object.freeze({
  'grpc.enable_retries': 0,
  'grpc.enable_http_proxy': 0,
  'grpc.enable_channelz': 0,
  'grpc.service_config_disable_resolution': 1,
  'grpc.use_local_subchannel_pool': 1,
  'grpc.max_receive_message_length': 4 * 1024 * 1024,
  'grpc.primary_user_agent': 'orrery',
});

/**
 * A proxy or the gRPC library can return these statuses even though the server has handled the call. For example, an
 * oversized response causes RESOURCE_EXHAUSTED.
 */
const UNCERTAIN_STATUSES: ReadonlySet<string> = new Set([
  'CANCELLED',
  'UNKNOWN',
  'DEADLINE_EXCEEDED',
  'RESOURCE_EXHAUSTED',
  'INTERNAL',
  'UNAVAILABLE',
  'DATA_LOSS',
]);

/** Makes a task's unary gRPC call. The task's timeout is the deadline, and `attemptHeaders` are sent as metadata. */
export class GrpcExecutor implements Executor {
  readonly #grpc: Libraries['grpc'];
  readonly #protobuf: Libraries['protobuf'];
  readonly #methods: ReadonlyMap<string, UnaryMethod>;
  readonly #tls: ChannelCredentials;

  /** Throws NodeSetupError if the gRPC libraries are not installed, or if a proto or TLS file cannot be loaded. */
  constructor(private readonly config: GrpcConfig) {
    const libraries = loadLibraries('executors.grpc');
    const { ca, key, cert } = config.tls;
    const read = (file: string | undefined): Buffer | null => (file === undefined ? null : readFileSync(file));
    this.#grpc = libraries.grpc;
    this.#protobuf = libraries.protobuf;
    this.#methods = loadSetting('protos', () => loadMethods(libraries, config.protos));
    const tls = loadSetting('tls', () => libraries.grpc.credentials.createSsl(read(ca), read(key), read(cert)));
    this.#tls = withoutAddressAsServerName(tls);
  }

  run(input: WorkInput, done: (result: AttemptResult) => void): RunningWork {
    const { executor: call } = input;
    if (call.kind !== 'grpc') throw new TypeError(`expected a grpc task, got ${call.kind}`);
    if (!this.config.allow.some((allowed) => allowed === '*' || allowed.toLowerCase() === call.target.toLowerCase())) {
      return rejectWork(
        `calls to ${call.target} are not allowed on this node; see executors.grpc.allow in its configuration`,
        done,
      );
    }
    const method = this.#methods.get(call.method);
    if (method === undefined) {
      return rejectWork(
        `this node has no unary method ${call.method}; see executors.grpc.protos in its configuration`,
        done,
      );
    }
    const reply = call.request === null ? requestOfStep(method.request, input) : { value: call.request };
    if (typeof reply === 'string') return rejectWork(formatFailure(`not started: ${reply}`, ''), done);
    const request = reply.value;
    const error = validateMessage(method.request, request, 'request');
    if (error !== undefined) return rejectWork(formatFailure(error, ''), done);
    return this.#send(call, encodeMessage(method.request, request), method.response, input, done);
  }

  #send(
    call: GrpcCall,
    request: Buffer,
    response: Type,
    input: WorkInput,
    done: (result: AttemptResult) => void,
  ): RunningWork {
    const grpc = this.#grpc;
    const metadata = new grpc.Metadata();
    for (const [key, value] of Object.entries({ ...traceMetadata(input), ...call.metadata, ...attemptHeaders(input) }))
      metadata.set(key, value);
    const [scheme, address] = call.target.split('://');
    const credentials = scheme === 'grpc' ? grpc.credentials.createInsecure() : this.#tls;
    // Without "dns:", a host named "unix" would be parsed as a Unix socket address.
    const client = new grpc.Client(`dns:${address}`, credentials, CHANNEL_OPTIONS);
    const identity = (bytes: Buffer): Buffer => bytes;
    const options = { deadline: Date.now() + input.timeoutMs };
    const hasConnected = this.#watchConnection(client);
    let isCancelled = false;
    const sent = client.makeUnaryRequest(
      `/${call.method}`,
      identity,
      identity,
      request,
      metadata,
      options,
      (error, bytes) => {
        const result =
          error === null
            ? resultOfResponse(this.#protobuf, response, bytes)
            : this.#resultOfStatus(call, error, hasConnected());
        client.close();
        if (!isCancelled) done(result);
      },
    );
    const cancel = (): void => {
      isCancelled = true;
      sent.cancel();
    };
    const expire = (reason: string): void => {
      cancel();
      const mayHaveHappened = hasConnected();
      const error = `${mayHaveHappened ? 'no answer' : 'not sent'}: ${reason}`;
      done({ ...failure(error), mayHaveHappened, outcome: 'timed-out', classes: ['DEADLINE_EXCEEDED'] });
    };
    return { cancel, kill: cancel, expire };
  }

  /** Returns a function that reports whether the channel has ever connected. If it has not, the call was never sent. */
  #watchConnection(client: Client): () => boolean {
    const { READY, SHUTDOWN } = this.#grpc.connectivityState;
    const channel = client.getChannel();
    let hasConnected = false;
    const watch = (): void => {
      const state = channel.getConnectivityState(false);
      if (state === READY) hasConnected = true;
      else if (state !== SHUTDOWN) channel.watchConnectivityState(state, Infinity, watch);
    };
    watch();
    return () => hasConnected;
  }

  #resultOfStatus({ done }: GrpcCall, { code, details, metadata }: ServiceError, hasConnected: boolean): AttemptResult {
    const status = GRPC_STATUSES[code] ?? 'UNKNOWN';
    const pushback = readPushback(metadata);
    const advice =
      pushback === 'never' ? { classes: [status, PERMANENT_FAILURE] } : { classes: [status], ...waitOf(pushback) };
    if (!hasConnected) {
      const timing = status === 'DEADLINE_EXCEEDED' ? { outcome: 'timed-out' as const } : {};
      return { ...failure(`not sent: ${details}`), mayHaveHappened: false, ...timing, ...advice };
    }
    if (done.includes(status)) return { ok: true, value: null };
    const remark = pushback === 'never' ? ' (the server asked not to retry)' : '';
    const reason = `${UNCERTAIN_STATUSES.has(status) ? 'no answer:' : 'answered'} ${status}: ${details}${remark}`;
    return { ...failure(reason), ...advice };
  }
}

/** The retry delay that the server requests, in ms. A negative or malformed value forbids retries (gRFC A6). */
function readPushback(trailers: Metadata): number | 'never' {
  const value = String(trailers.get('grpc-retry-pushback-ms')[0] ?? 0);
  return /^\+?\d+$/.test(value) ? Number(value) : 'never';
}

/** Trace headers may have tabs and surrounding spaces as optional whitespace. gRPC metadata allows neither. */
function traceMetadata({ trace }: WorkInput): Readonly<Record<string, string>> {
  const entries = Object.entries<string>(trace ?? {}).map(
    ([name, value]) => [name, value.replaceAll('\t', ' ').trim()] as const,
  );
  return Object.fromEntries(entries.filter(([, value]) => value !== ''));
}

function loadSetting<T>(field: string, load: () => T): T {
  try {
    return load();
  } catch (error) {
    throw new NodeSetupError(`executors.grpc.${field}: ${thrownText(error)}; correct the file or its path`);
  }
}

/**
 * Builds a default gRPC request for a workflow step. A `forEach` step sends its list element. Other steps and
 * compensations fill each request field from the same-named field in earlier steps' results. Returns an error message
 * if a field is missing and an earlier result was truncated or not stored.
 */
function requestOfStep(request: Type, { element = null, stepsBefore = {} }: WorkInput): Answer | string {
  if (element !== null) {
    const reply = answerIn(element);
    return typeof reply === 'string' ? `the step that produced its element ${reply}` : reply;
  }
  const fields = new Map<string, Plain>();
  let lost: string | undefined;
  for (const [id, { result }] of Object.entries(stepsBefore)) {
    const reply = answerIn(result);
    if (typeof reply === 'string') lost ??= `${id} ${reply}`;
    else if (isObject(reply.value)) {
      for (const [name, value] of Object.entries(reply.value))
        if (Object.hasOwn(request.fields, name)) fields.set(name, value);
    }
  }
  return lost !== undefined && fields.size < request.fieldsArray.length ? lost : { value: Object.fromEntries(fields) };
}

/** The server returned OK, so an undecodable response does not fail the attempt or cause a retry. */
function resultOfResponse(
  protobuf: Libraries['protobuf'],
  type: Type,
  bytes: Uint8Array = new Uint8Array(),
): AttemptResult {
  try {
    const result = withinShortLimit(resultOfReturnValue(decodeMessage(protobuf, type, bytes)));
    return result.ok ? result : { ok: true, value: { notKept: 'the response is not plain data' } };
  } catch (error) {
    return { ok: true, value: { notKept: `the response is not a valid ${type.name}: ${thrownText(error)}` } };
  }
}
