/* Errors are logged and stored, and libraries often repeat a credential in an error's text or attach it in a request. */

/** What follows the scheme of a URL. The `file:` URLs of a stack trace end in a line number, which must stay. */
const AFTER_SCHEME = /(?<!file):\/\/[^\s"<>]+/g;
/** A URL's user and password. The second form is a password with an unescaped "/" or "?": it stands where a port would. */
const USER_INFO = /^:\/\/(?:[^/?]*|[^/?:[]*:(?!\d+[/?#])[^@]*)@/;
/** The value of an `authorization` header. Its length and its digit or capital set it apart from an English word. */
const AUTHORIZATION = /\b(Bearer|Basic) (?=[\w.~+/-]{12})(?![A-Z]?[a-z-]+(?![\w+/=]))[\w.~+/-]+=*/g;
/** A password in a connection string, a command line or an environment variable. */
const ASSIGNED_PASSWORD = /(password=)(?:'[^']*'|"[^"]*"|[^\s;&'"]+)/gi;
/** A credential among the fields that `util.inspect` prints. */
const INSPECTED_SECRET =
  /((?:authorization|cookie|pass(?:word|phrase)?|secret|token|auth|(?:api|access|private)[-_]?key)'?:\s+(?:\[\s*)?)(['"`])(?:\\.|(?!\2)[^\\])*\2/gi;

/** Removes the user and password of each URL in a string, and by default its query and fragment. */
export function withoutUrlSecrets(text: string, keepsQuery = false): string {
  return text.replace(AFTER_SCHEME, (url) => {
    const anonymous = url.replace(USER_INFO, '://');
    return keepsQuery ? anonymous : anonymous.replace(/[?#].*/s, '');
  });
}

/** Removes the credentials that can be recognised in a failure reason. Call it before the text is shortened. */
export function withoutSecrets(text: string): string {
  return withoutUrlSecrets(text).replace(AUTHORIZATION, '$1 ***').replace(ASSIGNED_PASSWORD, '$1***');
}

/** Masks the credentials in the output of `util.inspect`. A thrown object can be a whole request. */
export function withoutSecretFields(inspected: string): string {
  return inspected.replace(INSPECTED_SECRET, "$1'***'");
}

/** The method and the bare URL of an HTTP request. Its headers, its query and its body can hold credentials. */
export function withoutRequestSecrets({ method, url }: { readonly method?: unknown; readonly url?: unknown }): object {
  return {
    ...(typeof method === 'string' && { method }),
    ...(typeof url === 'string' && { url: url.replace(/[?#].*/s, '').replace(/\/\/[^/]*@/, '//') }),
  };
}

/** HTTP clients attach the request to their errors and responses under these names. */
const REQUEST_NAME = /^_?(config|options|req|request|requestOptions)$/;
const HTTP_METHOD = /^(get|head|post|put|patch|delete|options)$/i;

/** Whether the field `name` holds an HTTP request. */
export function isRequest(name: string, value: object): boolean {
  const hasMethod = 'method' in value && typeof value.method === 'string' && HTTP_METHOD.test(value.method);
  if (REQUEST_NAME.test(name)) return hasMethod || 'headers' in value;
  return hasMethod && 'headers' in value && !isOutcome(value);
}

/** Whether the value is an error or an HTTP response. */
export function isOutcome(value: object): boolean {
  const { status, statusCode } = value as Readonly<Record<string, unknown>>;
  return typeof (status ?? statusCode) === 'number' || isError(value);
}

/** A socket, a stream, a connection or a response. */
export function isHandle(value: object): boolean {
  return typeof Reflect.get(value, 'on') === 'function' || Reflect.get(value, Symbol.toStringTag) === 'Response';
}

/** A response of fetch or of `node:http` is a handle. Only these of its properties are data, and some are getters. */
export const RESPONSE_FIELDS = ['status', 'statusCode', 'statusText', 'statusMessage', 'ok', 'data', 'body', '_data'];

/** Copies the fields of an error or a response for storage, without the credentials in its request and its message. */
export function withoutAttachedSecrets(outcome: object): object {
  const safe = ([name, field]: [string, unknown]): [string, unknown] => {
    if (typeof field === 'string' && (name === 'message' || name === 'stack')) return [name, withoutSecrets(field)];
    return [name, isObject(field) && isRequest(name, field) ? withoutRequestSecrets(field) : field];
  };
  return Object.fromEntries(Object.entries(outcome).map(safe));
}

/** `console.log` prints the fields of objects down to this level, and this much of each array and string in them. */
const PRINTED = Object.freeze({ levels: 3, items: 100, characters: 10_000 });
/** The placeholders `%o` and `%j` print more. */
const PRINTED_BY_O = Object.freeze({ ...PRINTED, levels: 5 });
const PRINTED_BY_J = Object.freeze({ levels: 1000, items: Infinity, characters: Infinity });
/** Ten times what the log of an attempt keeps. */
const PRINTED_LENGTH_MAX = 10_000_000;
/** The punctuation and indentation around a printed value, and the value itself if it is short. */
const ENTRY_LENGTH = 10;

/** What `printable` has returned for each object, by the number of levels left. A shared object is visited once. */
type Copies = Map<object, unknown[]>;

/**
 * Removes the credentials from the errors and HTTP responses in a value that is about to be printed. It copies only the
 * objects that change, so everything else prints as usual. A value that would print as a huge string becomes a notice.
 * @param template The first argument of `console.log`.
 */
export function printable(value: unknown, template?: unknown): unknown {
  if (!isObject(value)) return value;
  const has = (placeholder: string): boolean => typeof template === 'string' && template.includes(placeholder);
  const safe = withoutCredentials(value, PRINTED.levels, new Map());
  const fits = fitsWhenPrinted(safe, has('%j') ? PRINTED_BY_J : has('%o') ? PRINTED_BY_O : PRINTED);
  return fits ? safe : `[a value that is too large to print: the limit is ${PRINTED_LENGTH_MAX} characters]`;
}

function fitsWhenPrinted(root: unknown, printed: Readonly<Record<keyof typeof PRINTED, number>>): boolean {
  let lengthLeft = PRINTED_LENGTH_MAX;
  const ancestors: object[] = [];
  const fits = (value: unknown): boolean => {
    lengthLeft -= typeof value === 'string' ? Math.min(value.length, printed.characters) + 1 : ENTRY_LENGTH;
    if (!isObject(value) || ancestors.length === printed.levels || ancestors.includes(value)) return lengthLeft >= 0;
    ancestors.push(value);
    const doAllFit = partsOf(value, printed.items).every(fits);
    ancestors.pop();
    return doAllFit && lengthLeft >= 0;
  };
  try {
    return fits(root);
  } catch {
    // A proxy has thrown. Printing does not call it.
    return true;
  }
}

/** The keys and values that are printed. Like printing, it calls no getters. */
function* partsOf(value: object, itemsMax: number): Generator<unknown> {
  if (Array.isArray(value) || ArrayBuffer.isView(value)) {
    const items = value as ArrayLike<unknown>;
    for (let i = 0; i < Math.min(items.length, itemsMax); i++) yield items[i];
  } else if (value instanceof Map) for (const entry of value.entries().take(itemsMax)) yield* entry;
  else if (value instanceof Set) yield* value.values().take(itemsMax);
  else
    for (const name of Object.getOwnPropertyNames(value))
      yield* [name, Object.getOwnPropertyDescriptor(value, name)?.value];
}

function withoutCredentials(value: object, levelsLeft: number, copies: Copies): unknown {
  if (ArrayBuffer.isView(value) || levelsLeft === 0) return value;
  const byLevel = copies.get(value) ?? [];
  copies.set(value, byLevel);
  try {
    return (byLevel[levelsLeft] ??= printableObject(value, levelsLeft, copies));
  } catch {
    // A getter or a proxy has thrown. Printing calls neither.
    return value;
  }
}

function printableObject(value: object, levelsLeft: number, copies: Copies): object {
  if (isHandle(value) && isOutcome(value)) {
    const fields = RESPONSE_FIELDS.map((name): [string, unknown] => [name, Reflect.get(value, name)]);
    return Object.fromEntries(fields.filter(([, field]) => field !== undefined));
  }
  const fields = Object.getOwnPropertyDescriptors(value) as Record<string, PropertyDescriptor>;
  // The getter of a stack works only on the original error.
  if (isError(value)) fields.stack = { value: value.stack };
  let isChanged = false;
  for (const [name, field] of Object.entries(fields)) {
    const safe = safeField(value, name, field.value, levelsLeft, copies);
    if (Object.is(safe, field.value)) continue;
    field.value = safe;
    isChanged = true;
  }
  if (!isChanged) return value;
  // The copy lacks the private fields that the methods of the original's class may need.
  return Object.defineProperties(Array.isArray(value) ? [] : isError(value) ? new Error() : {}, fields);
}

function safeField(owner: object, name: string, field: unknown, levelsLeft: number, copies: Copies): unknown {
  if (typeof field === 'string') return isError(owner) ? withoutSecrets(field) : field;
  if (!isObject(field)) return field;
  // A socket or a stream keeps the raw text of the request.
  const hasSecrets = isOutcome(owner) && (isRequest(name, field) || (isHandle(field) && !isOutcome(field)));
  return hasSecrets ? withoutRequestSecrets(field) : withoutCredentials(field, levelsLeft - 1, copies);
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null;
}

/** Whether the value is an Error, even one from another realm, such as an error that Node throws inside a jest test. */
export function isError(thrown: unknown): thrown is Error {
  return thrown instanceof Error || Object.prototype.toString.call(thrown) === '[object Error]';
}
