/*
 * Carries opaque inputs and results between clients and members, without parsing or escaping their text. The text is
 * written where the expanded value would be, between two markers:
 *
 *     {"kind":"function","name":"mail","input":<marker>{"to":"ada"}<marker>}
 *
 * The marker is whitespace to JSON, so a reader of an earlier release gets the expanded value. This must load without
 * Node's APIs.
 */

import type { Plain } from '../../runtime/schema/data.js';
import { expandedValue, formOf, ownTypesOf, storedValue, type StoredValue } from '../../scheduler/model/index.js';
import { decodeLine, encodeLine } from './wire.js';

/** With this in its `Prefer` header, a client says that it reads markers. */
export const OPAQUE_VALUES = 'opaque-values';

/** `JSON.stringify` escapes tabs, and no indentation looks like this. */
const MARKER = '\t \t';
/** Stands for a text while the rest of its message is converted. Plain data has no lone surrogates. */
const PLACEHOLDER = '\ud800';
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

/** Like `encodeLine`, for a message that may have opaque values. */
export function encodeOpaqueLine(message: object): string {
  const texts: string[] = [];
  const rest = mapValues(message, (stored) => {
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
    const message = mapValues(rest, (stored) => {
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
  return encodeLine(mapValues(message, expandedValue));
}

function mapValues<Message>(message: Message, convert: Convert): Message {
  return PLACES.reduce((mapped, place) => mapAt(mapped, place, 0, convert) as Message, message);
}

/** Leaves the message unchanged. It may have any shape, because it is validated later. */
function mapAt(part: unknown, place: Place, depth: number, convert: Convert): unknown {
  if (typeof part !== 'object' || part === null) return part;
  const name = place.path[depth];
  if (name === '*') return Array.isArray(part) ? part.map((one) => mapAt(one, place, depth + 1, convert)) : part;
  const fields = part as Record<string, Plain>;
  if (name !== undefined) {
    const mapped = mapAt(fields[name], place, depth + 1, convert);
    return mapped === fields[name] ? part : { ...part, [name]: mapped };
  }
  const before = storedValue(fields[place.value]!, fields[place.types]);
  const after = convert(before);
  if (after === before) return part;
  const { [place.types]: _replaced, ...copy } = fields;
  copy[place.value] = after.value;
  if (after.types !== undefined) copy[place.types] = after.types;
  return copy;
}
