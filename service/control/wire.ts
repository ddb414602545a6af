/* The format that remote producers and workers share with a member. It must load on platforms without Node's APIs. */

import { hasBytes } from '../../scheduler/model/index.js';

/** Carries requests and their responses as JSON lines. */
export const REQUESTS_PATH = '/api/v1/requests';
/** Takes one request of a worker's session per POST. */
export const WORKER_PATH = '/api/v1/worker';
export const LINES_TYPE = 'application/x-ndjson';

/** The most requests in one POST. */
export const MAX_BATCH_LINES = 10_000;
/** A member sends a blank line on a connection that has been quiet for this long. */
export const KEEP_ALIVE_MS = 5_000;

/** Why a request was refused. Sending it again, or to another member, would not help. */
export type Refusal = 'unauthorized' | 'forbidden' | 'invalid';

/** The response to a request that failed. With a null `id`, it explains why the member closes the connection. */
export interface FailureLine {
  readonly id: number | string | null;
  readonly ok: false;
  readonly error: string;
  readonly mayHaveHappened: boolean;
  readonly refusal?: Refusal;
}

type Path = readonly (string | number)[];
type Fields = Record<string | number, unknown>;

/** `String.fromCharCode` takes the bytes as arguments, and the stack limits their number. */
const BYTES_PER_CALL = 8_192;

/** Encodes a message as JSON, without a line feed. Bytes become base64 strings, and `bytesAt` lists their paths. */
export function encodeLine(message: object): string {
  if (!hasBytes(message)) return JSON.stringify(message);
  const bytesAt: Path[] = [];
  return JSON.stringify({ ...(withoutBytes(message, [], bytesAt) as object), bytesAt });
}

/** The inverse of `encodeLine`. Throws a SyntaxError if the line is not JSON, or if `bytesAt` is wrong. */
export function decodeLine(line: string): unknown {
  const value = parseJson(line);
  if (!isObject(value) || !('bytesAt' in value)) return value;
  const { bytesAt, ...message } = value;
  if (!Array.isArray(bytesAt)) throw new SyntaxError('bytesAt: expected an array of paths');
  bytesAt.forEach((path: unknown, index) => {
    if (!Array.isArray(path) || !restoreBytes(message, path))
      throw new SyntaxError(`bytesAt[${index}]: expected the path of a base64 string`);
  });
  return message;
}

function parseJson(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    throw new SyntaxError('not valid JSON; send one JSON document per line');
  }
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}

function withoutBytes(value: unknown, path: Path, found: Path[]): unknown {
  if (!isObject(value)) return value;
  if (value instanceof Uint8Array) {
    found.push(path);
    return toBase64(value);
  }
  if (Array.isArray(value)) return value.map((element, index) => withoutBytes(element, [...path, index], found));
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) => [name, withoutBytes(field, [...path, name], found)]),
  );
}

/** Follows own fields only, so that a path cannot reach a prototype. */
function restoreBytes(message: Fields, path: readonly unknown[]): boolean {
  let value: unknown = message;
  for (const [depth, name] of path.entries()) {
    if (typeof name !== 'string' && typeof name !== 'number') return false;
    if (!isObject(value) || !Object.hasOwn(value, name)) return false;
    const field = value[name];
    if (depth === path.length - 1 && typeof field === 'string') {
      return (value[name] = fromBase64(field)) !== undefined;
    }
    value = field;
  }
  return false;
}

function toBase64(bytes: Uint8Array): string {
  let binary = '';
  for (let start = 0; start < bytes.length; start += BYTES_PER_CALL) {
    binary += Reflect.apply(String.fromCharCode, undefined, bytes.subarray(start, start + BYTES_PER_CALL)) as string;
  }
  return btoa(binary);
}

function fromBase64(text: string): Uint8Array | undefined {
  try {
    const binary = atob(text);
    const bytes = new Uint8Array(binary.length);
    for (let index = 0; index < bytes.length; index++) bytes[index] = binary.charCodeAt(index);
    return bytes;
  } catch {
    return undefined;
  }
}
