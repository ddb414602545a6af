import { isPlain, type Plain } from '../../../runtime/schema/data.js';
import { DistinctStrings } from './distinct-strings.js';
import { jsonParts, parseExactJson, type JsonPart } from './exact-json.js';
import { HistoryError } from './history-error.js';
import { linesOf } from './jepsen-log.js';
import { bareWord, splitPair, withoutUnknownReads } from './jepsen-values.js';
import type { History, HistoryEvent, ReadOptions } from './operation.js';
import { pairOutcomes } from './pair-events.js';

const TYPES: ReadonlySet<unknown> = new Set(['invoke', 'ok', 'fail', 'info']);
const FIELDS: ReadonlySet<string> = new Set(['process', 'type', 'f', 'key', 'value', 'timeMs', 'note']);
/** The fields of Orrery's history format, plus the extra fields that Jepsen writes. */
const JEPSEN_FIELDS: ReadonlySet<string> = new Set([...FIELDS, 'index', 'time', 'error', 'exception', 'clj-ex']);
const HEADER_FIELDS: ReadonlySet<string> = new Set(['history', 'model', 'initial', 'note']);
const VERSION = 1;
/** A double preserves this many significant digits. */
const DOUBLE_DIGITS = 15;
const EXPECTED = 'expected an event such as {"process":0,"type":"invoke","f":"write","key":"x","value":3}';

type Fields = Readonly<Record<string, unknown>>;

interface Header {
  readonly model?: string;
  readonly initial?: Plain;
}

/**
 * Parses Orrery's own format: one JSON object per line, in the order in which the events happened. The first line may
 * be a header such as `{"history":1,"model":"kv","initial":…}`.
 *
 * An event has `process` (a number or a string), `type` (`invoke`, `ok`, `fail` or `info`) and `f`. It may also have
 * `key`, `value`, `timeMs` and `note`. `value` is the argument of an `invoke` and the result of an `ok`; omit it if the
 * result is unknown. An `ok` with the value false is a rejection, such as a failed comparison or a lock held by another
 * process.
 * @throws HistoryError
 */
export function readJsonLines(text: string, options: ReadOptions): History {
  return { format: 'json-lines', ...readParts(partsOfLines(text), options, 'reject') };
}

/**
 * Parses the same events as `readJsonLines` from a JSON array, as written by `JSON.stringify` and elle-cli. Unknown
 * fields are ignored, because Jepsen tests add arbitrary fields to their operations.
 * @throws HistoryError
 */
export function readJsonArray(text: string, options: ReadOptions): History {
  return { format: 'json-array', ...readParts(jsonParts(text), options, 'ignore') };
}

function* partsOfLines(text: string): Generator<JsonPart> {
  let line = 0;
  for (const row of linesOf(text)) {
    line++;
    if (row.trim() !== '') yield { line, text: row };
  }
}

function readParts(
  parts: Iterable<JsonPart>,
  options: ReadOptions,
  unknownFields: 'reject' | 'ignore',
): Omit<History, 'format'> {
  const { file } = options;
  const texts = new DistinctStrings();
  let header: Header = {};
  function* events(): Generator<HistoryEvent> {
    let isFirst = true;
    for (const part of parts) {
      const fields = parsePart(part, file, texts);
      // Jepsen's `nemesis` process injects faults and is no client, so its events are skipped.
      if (isFirst && 'history' in fields) header = headerOf(fields, part.line, file);
      else if (fields['process'] !== 'nemesis') {
        if (unknownFields === 'reject') requireKnown(fields, FIELDS, part.line, file, JEPSEN_FIELDS);
        yield eventOf(fields, part.line, options);
      }
      isFirst = false;
    }
  }
  // `header` is set only once `pairOutcomes` has run the generator.
  const paired = pairOutcomes(events(), file, options.goesOn);
  return { ...paired, ...header };
}

function parsePart({ text, line }: JsonPart, file: string, texts: DistinctStrings): Fields {
  let value: unknown;
  try {
    value = parseExactJson(text, texts);
  } catch (error) {
    throw new HistoryError(file, line, `invalid JSON (${(error as Error).message}); ${EXPECTED}`);
  }
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw new HistoryError(file, line, EXPECTED);
  return value as Fields;
}

function headerOf(fields: Fields, line: number, file: string): Header {
  requireKnown(fields, HEADER_FIELDS, line, file);
  const { history, model, initial } = fields;
  if (history !== VERSION) {
    throw new HistoryError(file, line, `"history" is ${JSON.stringify(history)}; this build reads version ${VERSION}`);
  }
  if (model !== undefined && typeof model !== 'string')
    throw new HistoryError(file, line, '"model" must be the name of a model');
  return {
    ...(model === undefined ? {} : { model }),
    ...(initial === undefined ? {} : { initial: plainOf(initial, 'initial', line, file) }),
  };
}

function eventOf(fields: Fields, line: number, { file, nil, isIndependent = false }: ReadOptions): HistoryEvent {
  const { process } = fields;
  const [type, f] = [fields['type'], fields['f']].map((word) => (typeof word === 'string' ? bareWord(word) : word));
  if (!isProcess(process)) {
    throw new HistoryError(file, line, `"process" is ${JSON.stringify(process)}; expected an integer or a string`);
  }
  if (!TYPES.has(type)) {
    throw new HistoryError(file, line, `"type" is ${JSON.stringify(type)}; expected "invoke", "ok", "fail" or "info"`);
  }
  if (typeof f !== 'string' || f === '')
    throw new HistoryError(file, line, `"f" is ${JSON.stringify(f)}; expected the name of an operation`);
  const event = { process, f, line, type: type as HistoryEvent['type'], timeMs: timeOf(fields, line, file) };
  // A `fail` or `info` event has no result, so its `value` field is ignored.
  if (type === 'fail' || type === 'info') return { ...event, key: keyOf(fields['key'], line, file), value: null };
  // With `nil: 'unknown'`, a null result means that the result was not recorded.
  const isNilUnknown = type === 'ok' && nil === 'unknown';
  const value = valueOf(fields['value'], isNilUnknown, line, file);
  if (!isIndependent) return { ...event, key: keyOf(fields['key'], line, file), value };
  // In Jepsen's independent workloads, `value` is a pair `[key, value]`.
  const [key, inner] = splitPair(value ?? null, file, line);
  return { ...event, key, value: valueOf(inner, isNilUnknown, line, file) };
}

/** Reads `timeMs`, or Jepsen's `time` in nanoseconds. */
function timeOf({ timeMs, time }: Fields, line: number, file: string): number | undefined {
  if (timeMs === undefined) return typeof time === 'number' ? time / 1_000_000 : undefined;
  // A number with too many digits for a double was parsed as a string.
  const rounded = typeof timeMs === 'string' && timeMs.length > DOUBLE_DIGITS ? Number(timeMs) : timeMs;
  if (typeof rounded !== 'number' || Number.isNaN(rounded)) {
    throw new HistoryError(file, line, '"timeMs" must be a number');
  }
  return rounded;
}

/** Throws unless every field is in `known`. The message suggests only the `documented` ones. */
function requireKnown(
  fields: Fields,
  documented: ReadonlySet<string>,
  line: number,
  file: string,
  known: ReadonlySet<string> = documented,
): void {
  const unknownField = Object.keys(fields).find((name) => !known.has(name));
  if (unknownField === undefined) return;
  const expected = `expected one of ${[...documented].join(', ')}`;
  throw new HistoryError(file, line, `unknown field ${JSON.stringify(unknownField)}; ${expected}`);
}

function isProcess(value: unknown): value is number | string {
  return typeof value === 'string' || Number.isSafeInteger(value);
}

function keyOf(value: unknown, line: number, file: string): string | null {
  if (value === undefined || value === null) return null;
  if (typeof value === 'string' || typeof value === 'number') return String(value);
  throw new HistoryError(file, line, `"key" is ${JSON.stringify(value).slice(0, 80)}; expected a string or a number`);
}

function valueOf(value: unknown, isNilUnknown: boolean, line: number, file: string): Plain | undefined {
  if (value === undefined || (isNilUnknown && value === null)) return undefined;
  const plain = plainOf(value, 'value', line, file);
  return isNilUnknown && Array.isArray(plain) ? withoutUnknownReads(plain as readonly Plain[], 'unknown') : plain;
}

function plainOf(value: unknown, name: string, line: number, file: string): Plain {
  if (isPlain(value)) return value;
  const problem = 'is nested too deeply, or contains invalid Unicode or the key __proto__';
  throw new HistoryError(file, line, `"${name}" ${problem}`);
}
