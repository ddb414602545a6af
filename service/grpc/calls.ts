import type { Readable, Writable } from 'node:stream';
import type { ServerDuplexStream, status as Status } from '@grpc/grpc-js';
import type { Type } from 'protobufjs';
import { clearTimeout, setTimeout } from '../../runtime/node/real-time.js';
import type { Content } from '../http/access/gate.js';
import { REQUEST_MS } from '../http/listener.js';
import { plainText, type Reply } from '../http/route.js';
import type { Libraries } from '../packaging/grpc-libraries.js';
import { namesInPath } from '../http/api/described-route.js';
import { STRUCT, VALUE, type Field } from './fields.js';

export type Call = ServerDuplexStream<Buffer, JsonObject>;

const CODES: Readonly<Record<number, keyof typeof Status>> = Object.freeze({
  400: 'INVALID_ARGUMENT',
  401: 'UNAUTHENTICATED',
  403: 'PERMISSION_DENIED',
  404: 'NOT_FOUND',
  408: 'DEADLINE_EXCEEDED',
  409: 'FAILED_PRECONDITION',
  413: 'RESOURCE_EXHAUSTED',
  429: 'RESOURCE_EXHAUSTED',
  503: 'UNAVAILABLE',
});

/** The limit on error details. They are sent percent-encoded in a header, and clients accept only 8 KiB of headers. */
const DETAILS_BYTES = 2_000;

/** Resolves with the call's single request, or with an error response. */
export function readRequest(call: Call, path: string, type: Type): Promise<Content | Reply> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => end(plainText(408, `send the request within ${REQUEST_MS} ms`)), REQUEST_MS);
    const end = (result: Content | Reply): void => {
      clearTimeout(timer);
      // Stop reading. Flow control then keeps the client from sending further messages.
      call.pause();
      resolve(result);
    };
    call.once('data', (bytes: Buffer) => end(decoded(path, type, bytes)));
    for (const event of ['end', 'close']) call.once(event, () => end(plainText(400, 'this call has no request')));
  });
}

function decoded(path: string, type: Type, bytes: Buffer): Content | Reply {
  try {
    const request = type.toObject(type.decode(bytes), { longs: String });
    return hasReplacedBytes(request, bytes) ? notUtf8() : contentOf(path, request);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_ENCODING_INVALID_ENCODED_DATA') return notUtf8();
    return plainText(400, `the request is not a valid ${type.name}; generate the client from /api/v1/orrery.proto`);
  }
}

function notUtf8(): Reply {
  return plainText(400, 'a string in the request is not UTF-8; convert it to UTF-8');
}

/** Whether protobufjs 7 replaced invalid UTF-8 with U+FFFD. Compares the U+FFFD counts of the request and raw bytes. */
function hasReplacedBytes(request: object, bytes: Buffer): boolean {
  const count = (text: string, part: string): number => text.split(part).length - 1;
  const decoded = count(Object.values(request).join(), '\ufffd');
  return decoded > 0 && decoded > count(bytes.toString('latin1'), '\xef\xbf\xbd');
}

/** Ends a call with a route's response. */
export function sendReply(grpc: Libraries['grpc'], call: Call, { status, body, headers = {}, stream }: Reply): void {
  if (call.cancelled) return void stream?.destroy();
  if (stream !== undefined) return sendStream(grpc, call, stream);
  if (status === 200) {
    call.write(JSON.parse(String(body)) as JsonObject);
    return void call.end();
  }
  const metadata = new grpc.Metadata();
  if (headers['retry-after'] !== undefined) metadata.set('retry-after', headers['retry-after']);
  const details = Buffer.from(body).toString('utf8', 0, DETAILS_BYTES).trimEnd();
  call.emit('error', { code: grpc.status[CODES[status] ?? 'INTERNAL'], details, metadata });
}

function sendStream(grpc: Libraries['grpc'], call: Call, stream: Readable): void {
  call.once('close', () => stream.destroy());
  stream.on('error', () => undefined);
  stream.once('close', () => {
    if (stream.readableEnded || call.cancelled) return;
    call.emit('error', { code: grpc.status.UNAVAILABLE, details: 'the stream was interrupted; call again' });
  });
  stream.pipe(call as Writable);
}

export type JsonObject = Readonly<Record<string, unknown>>;

/** Converts a decoded gRPC request to the parameters and body of the equivalent HTTP request. */
export function contentOf(path: string, { definitions, json, ...fields }: JsonObject): Content {
  const inPath = namesInPath(path);
  const named = Object.fromEntries(inPath.map((name) => [name, String(fields[name] ?? '')]));
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(fields)) if (!inPath.includes(name)) query.set(name, String(value));
  // JSON is valid YAML, so one content type covers both.
  return { named, query, body: String(definitions ?? json ?? ''), type: 'application/yaml' };
}

/** Converts a JSON response to the shape that protobufjs encodes. Null fields are omitted. */
export function messageOf(fields: readonly Field[], response: JsonObject): JsonObject {
  const entries = fields.flatMap(({ name, label, type }): (readonly [string, unknown])[] => {
    if (type === STRUCT) {
      return [
        [name, structOf(Object.entries(response).filter(([key]) => fields.every((field) => field.name !== key)))],
      ];
    }
    const value = response[name] ?? null;
    if (value === null) return [];
    return [[name, label === 'repeated' ? (value as unknown[]).map((item) => typed(type, item)) : typed(type, value)]];
  });
  return Object.fromEntries(entries);
}

function typed(type: Field['type'], value: unknown): unknown {
  if (typeof type !== 'string') return messageOf(type, value as JsonObject);
  return type === VALUE ? valueOf(value) : value;
}

function structOf(entries: readonly (readonly [string, unknown])[]): JsonObject {
  return { fields: Object.fromEntries(entries.map(([name, value]) => [name, valueOf(value)])) };
}

function valueOf(json: unknown): JsonObject {
  if (json === null) return { nullValue: 0 };
  if (Array.isArray(json)) return { listValue: { values: json.map(valueOf) } };
  if (typeof json === 'object') return { structValue: structOf(Object.entries(json)) };
  if (typeof json === 'boolean') return { boolValue: json };
  return typeof json === 'number' ? { numberValue: json } : { stringValue: json };
}
