/* The format that remote producers and workers share with a member. It must load on platforms without Node's APIs. */

import type { Plain } from '../../runtime/schema/data.js';
import {
  expandedValue,
  formOf,
  hasBytes,
  ownTypesOf,
  storedValue,
  type StoredValue,
} from '../../scheduler/model/index.js';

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

/*
 * Opaque inputs and results travel between clients and members, without parsing or escaping their text. The text is
 * written where the expanded value would be, between two markers:
 *
 *     {"kind":"function","name":"mail","input":<marker>{"to":"ada"}<marker>}
 *
 * The marker is whitespace to JSON, so a reader that ignores markers gets the expanded value.
 */

/** With this in its `Prefer` header, a client says that it reads markers. */
export const OPAQUE_VALUES = 'opaque-values';

/** `JSON.stringify` escapes tabs, and no indentation looks like this. */
const MARKER = '\t \t';
/**
 * Stands for a text while the rest of its message is converted. A message that contains it is sent expanded. It is
 * ASCII, because one wide character makes V8 keep the whole line in two bytes per character.
 */
const PLACEHOLDER = '\0text';
const PLACEHOLDER_JSON = JSON.stringify(PLACEHOLDER);

/** The path to the objects that hold a value, and the names of their two fields. `*` is every element of a list. */
interface Place {
  readonly path: readonly string[];
  readonly value: string;
  readonly types: string;
}

const PLACES: readonly Place[] = [
  { path: ['task', 'executor'], value: 'input', types: 'inputTypes' },
  { path: ['commands', '*', 'work', 'executor'], value: 'input', types: 'inputTypes' },
  { path: ['results', '*'], value: 'value', types: 'types' },
  { path: ['result'], value: 'result', types: 'resultTypes' },
];

type Convert = (stored: StoredValue) => StoredValue;
/** Returns the object that takes a change. A message that was just parsed has no other user, so it needs no copy. */
type Writable = (fields: Fields) => Fields;

const inPlace: Writable = (fields) => fields;
const copyOf: Writable = (fields) => Object.assign({}, fields);

/** Like `encodeLine`, for a message that may have opaque values. */
export function encodeOpaqueLine(message: object): string {
  const texts: string[] = [];
  const rest = mapValues(message, copyOf, (stored) => {
    const { value, types } = stored;
    if (formOf(types) !== 'json' || typeof value !== 'string' || value.includes('\t') || value.includes('\n'))
      return expandedValue(stored);
    texts.push(value);
    return storedValue(PLACEHOLDER, ownTypesOf(types));
  });
  if (texts.length === 0) return encodeLine(rest);
  const parts = encodeLine(rest).split(PLACEHOLDER_JSON);
  if (parts.length !== texts.length + 1) return encodeExpandedLine(message);
  return parts.reduce((line, part, index) => line + MARKER + texts[index - 1]! + MARKER + part);
}

/** Like `decodeLine`, but a value between markers stays opaque. */
export function decodeOpaqueLine(line: string): unknown {
  if (!line.includes(MARKER)) return decodeLine(line);
  const parts = line.split(MARKER);
  try {
    const rest = decodeLine(parts.filter((_, index) => index % 2 === 0).join(PLACEHOLDER_JSON));
    let next = 1;
    const message = mapValues(rest, inPlace, (stored) => {
      if (stored.value !== PLACEHOLDER) return stored;
      // This copies the text. A slice would keep the whole line in memory.
      const value = ` ${parts[next]}`.slice(1);
      next += 2;
      return { value, types: stored.types === undefined ? ['json'] : ['json', stored.types] };
    });
    if (next === parts.length) return message;
  } catch {
    // The markers are ordinary whitespace, or the next call reports the error.
  }
  return decodeLine(line);
}

/**
 * Chooses how a member encodes its responses to a request. A member has not checked that a text is JSON. In a client
 * that ignores the markers, a malformed text could change the rest of the message.
 */
export function responseEncoderOf(headers: Readonly<Record<string, unknown>>): (message: object) => string {
  return String(headers['prefer']).includes(OPAQUE_VALUES) ? encodeOpaqueLine : encodeExpandedLine;
}

function encodeExpandedLine(message: object): string {
  return encodeLine(mapValues(message, copyOf, expandedValue));
}

/** The message may have any shape, because it is validated later. */
function mapValues<Message>(message: Message, writable: Writable, convert: Convert): Message {
  function mapAt(part: unknown, place: Place, depth: number): unknown {
    if (!isObject(part)) return part;
    const name = place.path[depth];
    if (name === '*') return Array.isArray(part) ? part.map((one) => mapAt(one, place, depth + 1)) : part;
    if (name !== undefined) {
      const mapped = mapAt(part[name], place, depth + 1);
      if (mapped === part[name]) return part;
      const parent = writable(part);
      parent[name] = mapped;
      return parent;
    }
    const before = storedValue(part[place.value] as Plain, part[place.types] as Plain | undefined);
    const after = convert(before);
    if (after === before) return part;
    const holder = writable(part);
    holder[place.value] = after.value;
    // The types are undefined only when encoding, and JSON then omits them.
    holder[place.types] = after.types;
    return holder;
  }
  return PLACES.reduce((mapped, place) => mapAt(mapped, place, 0) as Message, message);
}
