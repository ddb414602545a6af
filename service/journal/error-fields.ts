import { isInstance } from '../../runtime/schema/lost-contents.js';
import { jsonLength } from '../../scheduler/model/index.js';
import type { RecordedValue } from './records.js';
import {
  isError,
  isHandle,
  isObject,
  isOutcome,
  isRequest,
  RESPONSE_FIELDS,
  withoutRequestSecrets,
  withoutUrlSecrets,
} from '../process/error-secrets.js';
import { encodeValue } from '../values/encode.js';
import { kindOf } from '../values/kinds.js';

/** In characters of JSON. */
const FIELDS_LENGTH = 4_000;
const FIELDS_DEPTH = 8;
/** An error can refer to a whole client, so the search for its data is bounded. */
const VISITS_PER_FIELD = 2_000;

const CREDENTIAL_NAME =
  /^((proxy-)?authorization|(set-)?cookie|x-[\w-]*(key|token|secret)|api-key|rawHeaders|_header)$/i;
/** These are credentials only in headers and clients. Elsewhere they are data, such as the fields of a form. */
const SECRET_NAME =
  /(pass(word|phrase)?|secret|token|auth|credentials?|connectionString|(api|access|private|secret|subscription)[-_]?key)$/i;

const BODY_NAME = /^_?(data|body)$/;
/** A field with such a name may hold a relative URL. */
const URL_NAME = /(ur[li]|href|path|location|endpoint)$/i;

type Fields = Record<string, unknown>;
type Search = { visitsLeft: number; readonly ancestors: object[]; isInBody?: boolean };

/** A link in a response's body keeps its query, because the function may have to follow it. */
function withSafeUrls(value: unknown, { isInBody = false }: Search, name = ''): unknown {
  if (typeof value === 'string') {
    const isUrl = !isInBody && URL_NAME.test(name) && /^[^?]*\?.*=/.test(value);
    return withoutUrlSecrets(isUrl ? value.split('?', 1)[0]! : value, isInBody);
  }
  if (!isObject(value) || typeof value.href !== 'string' || typeof value.protocol !== 'string') return value;
  // The result of `url.parse()` repeats the secrets in several fields.
  if (kindOf(value) !== 'URL') return isInBody ? value : withoutUrlSecrets(value.href);
  return new URL(withoutUrlSecrets(value.href, isInBody));
}

/** Encodes the fields of a thrown value. A part that cannot be stored or does not fit is left out, and its siblings stay. */
export function fieldsOf(thrown: unknown): RecordedValue {
  if (!isObject(thrown)) return {};
  // The `response` of got's errors is not enumerable.
  const names = [...new Set([...Object.keys(thrown), 'response'])].filter(
    (name) => !['name', 'message', 'stack'].includes(name),
  );
  const fields = names.map((name) => [
    name,
    dataAt(thrown, name, { visitsLeft: VISITS_PER_FIELD, ancestors: [thrown] }),
  ]);
  const kept = within(FIELDS_LENGTH, Object.fromEntries(fields) as Fields);
  return kept === undefined ? {} : encodeValue(kept, 'error', 2 * FIELDS_DEPTH);
}

function dataAt(owner: Fields, name: string, search: Search, hasSecrets = false): unknown {
  if (CREDENTIAL_NAME.test(name) || (hasSecrets && SECRET_NAME.test(name))) return undefined;
  search.visitsLeft--;
  const { isInBody = false } = search;
  try {
    search.isInBody ||= BODY_NAME.test(name) && typeof (owner.status ?? owner.statusCode) === 'number';
    const value = withSafeUrls(owner[name], search, name);
    if (!isObject(value)) return typeof value === 'function' || typeof value === 'symbol' ? undefined : value;
    if (search.visitsLeft < 0 || search.ancestors.includes(value) || search.ancestors.length >= FIELDS_DEPTH)
      return undefined;
    if (isRequest(name, value)) return withoutRequestSecrets(value);
    const isSensitive = hasSecrets || /headers$/i.test(name) || mayBeClient(value);
    if (['Map', 'Set'].includes(kindOf(value))) return collectionOf(value as never, search, isSensitive);
    const json: unknown =
      kindOf(value) === 'Object' && typeof value.toJSON === 'function' && !isHandle(value) ? value.toJSON() : value;
    return isObject(json) ? dataOf(json, search, isSensitive) : withSafeUrls(json, search, name);
  } catch {
    // A getter or a proxy has thrown.
    return undefined;
  } finally {
    search.isInBody = isInBody;
  }
}

function dataOf(value: Fields, search: Search, hasSecrets: boolean): unknown {
  if (ArrayBuffer.isView(value) || ['Date', 'URL', 'Map', 'Set'].includes(kindOf(value))) return value;
  if (Array.isArray(value) && value.length > search.visitsLeft) return undefined;
  const names = isHandle(value)
    ? RESPONSE_FIELDS
    : [...(isError(value) ? ['name', 'message'] : []), ...Object.keys(value)];
  if (names.length > VISITS_PER_FIELD) return undefined;
  search.ancestors.push(value);
  const fields = names.map((name) => [name, dataAt(value, name, search, hasSecrets)] as const);
  search.ancestors.pop();
  if (Array.isArray(value)) return search.visitsLeft < 0 ? undefined : fields.map(([, element]) => element);
  const kept = fields.filter(([, field]) => field !== undefined);
  return kept.length > 0 || (names.length === 0 && kindOf(value) === 'Object') ? Object.fromEntries(kept) : undefined;
}

function collectionOf(all: Map<unknown, unknown> | Set<unknown>, search: Search, hasSecrets: boolean): unknown {
  if (all.size > search.visitsLeft) return undefined;
  const isMap = 'get' in all;
  search.ancestors.push(all);
  const kept = [...all.entries()].flatMap(([key, value]) => {
    const name = isMap && typeof key === 'string' ? key : '';
    const data = dataAt({ [name]: value }, name, search, hasSecrets);
    return data === undefined ? [] : [[withSafeUrls(key, search), data] as const];
  });
  search.ancestors.pop();
  return isMap ? new Map(kept) : new Set(kept.map(([, data]) => data));
}

function mayBeClient(value: Fields): boolean {
  return kindOf(value) === 'Object' && isInstance(value) && !isOutcome(value);
}

/** Keeps the shortest fields that fit, so that a long body does not displace a status. */
function within(lengthMax: number, fields: Fields): Fields | undefined {
  const sized = Object.entries(fields).flatMap(([name, field]) =>
    field === undefined ? [] : { name, field, length: storedLength(name, field) },
  );
  const kept = new Map<string, unknown>();
  let lengthLeft = lengthMax;
  for (const { name, field, length } of sized.toSorted((a, b) => a.length - b.length)) {
    const isDivided = length > lengthLeft && isObject(field) && kindOf(field) === 'Object';
    const part = isDivided ? within(lengthLeft - storedLength(name, {}), field) : field;
    const partLength = isDivided ? storedLength(name, part) : length;
    if (part === undefined || partLength > lengthLeft) continue;
    lengthLeft -= partLength;
    kept.set(name, part);
  }
  return kept.size === 0
    ? undefined
    : Object.fromEntries(sized.flatMap(({ name }) => (kept.has(name) ? [[name, kept.get(name)]] : [])));
}

function storedLength(name: string, field: unknown): number {
  try {
    return jsonLength(encodeValue({ [name]: field }, 'error', FIELDS_DEPTH, { bytesMax: 8 * FIELDS_LENGTH }));
  } catch {
    return Number.MAX_SAFE_INTEGER;
  }
}
