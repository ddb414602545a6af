import type { Plain } from '../../../runtime/schema/data.js';
import { CLOSERS } from './edn-extent.js';
import { EdnReader } from './edn-reader.js';
import { EdnValues } from './edn-values.js';
import { HistoryError } from './history-error.js';
import { bareWord, keyOf, splitPair, withoutUnknownReads } from './jepsen-values.js';
import type { History, HistoryEvent, ReadOptions } from './operation.js';
import { pairOutcomes } from './pair-events.js';

const TYPES: ReadonlySet<string> = new Set([':invoke', ':ok', ':fail', ':info']);
const EXPECTED = 'expected a map such as {:process 0, :type :invoke, :f :read, :value nil}';
/** The operations whose nil result means "unknown" by default. */
const READS: ReadonlySet<string> = new Set(['read', 'get', 'dequeue', 'holder', 'acquire']);
/** Only these fields are parsed. Others, such as `:error` and `:clj-ex`, may contain unreadable objects. */
const FIELDS: ReadonlySet<string> = new Set([':process', ':type', ':f', ':key', ':value', ':time']);

/** Maps each field of an event, such as `:value`, to the offset of its value in the file. */
type Places = ReadonlyMap<string, number>;

/**
 * Parses a Jepsen, Knossos or Elle history in EDN. Events are maps or records with `:process`, `:type`, `:f`, `:value`,
 * and optionally `:key` and `:time` (in nanoseconds). They may follow each other or be wrapped in one vector or list.
 * Porcupine's key-value logs use the same format.
 *
 * A `:fail` operation did not take effect. An `:ok` read of nil has an unknown value, unless `nil: 'value'` is set. In
 * a transaction, the step `[:r :x nil]` read the initial state.
 * @throws HistoryError
 */
export function readJepsenEdn(text: string, options: ReadOptions): History {
  return { format: 'jepsen-edn', ...pairOutcomes(eventsOf(text, options), options.file, options.goesOn) };
}

function* eventsOf(text: string, options: ReadOptions): Generator<HistoryEvent> {
  const fields = new EdnReader(text, options.file);
  const values = new EdnReader(text, options.file, 1, new EdnValues());
  if (!fields.hasNext()) return;
  const start = fields.peek();
  if (start === '#' || start === '^') fields.skipTags();
  const opener = fields.peek();
  // A vector or list may wrap the events. A `{` starts the first event itself.
  const closer = opener === '{' ? undefined : CLOSERS[opener];
  if (closer !== undefined) fields.take(opener);
  while (fields.hasNext(closer)) {
    fields.skipTags();
    const line = fields.currentLine();
    const event = eventOf(placesOf(fields, line, options), { fields, values, line }, options);
    if (event !== undefined) yield event;
  }
  if (closer === undefined) return;
  fields.take(closer);
  if (fields.hasNext())
    throw new HistoryError(options.file, fields.currentLine(), `unexpected input after the closing ${closer}`);
}

/** Consumes one event's map, and notes where the values of `FIELDS` are. It skips the values without parsing them. */
function placesOf(reader: EdnReader, line: number, { file }: ReadOptions): Places {
  if (reader.peek() !== '{') {
    throw new HistoryError(file, line, `${EXPECTED}, not ${JSON.stringify(reader.read()).slice(0, 80)}`);
  }
  const places = new Map<string, number>();
  reader.take('{');
  while (reader.hasNext('}')) {
    const key = reader.read();
    if (!reader.hasNext('}'))
      throw new HistoryError(file, line, `the map has no value for the key ${String(key)}; ${EXPECTED}`);
    const place = reader.skip();
    if (typeof key === 'string' && FIELDS.has(key)) places.set(key, place);
  }
  reader.take('}');
  return places;
}

/**
 * Two readers of one file. `fields` walks through it, and reads the keyword `:ok` as the string `":ok"`. `values` reads
 * only `:key` and `:value`, in a way that keeps different EDN values distinct. `line` is the line of the event.
 */
interface Readers {
  readonly fields: EdnReader;
  readonly values: EdnReader;
  readonly line: number;
}

/** Returns undefined for nemesis events, without validating them. */
function eventOf(places: Places, readers: Readers, options: ReadOptions): HistoryEvent | undefined {
  const { fields, line } = readers;
  const [process, type, f, time] = [':process', ':type', ':f', ':time'].map((name) => readField(fields, places, name));
  if (process === ':nemesis' || process === 'nemesis') return undefined;
  const invalid = (message: string): HistoryError => new HistoryError(options.file, line, message);
  if (typeof type !== 'string' || !TYPES.has(type))
    throw invalid(`:type is ${JSON.stringify(type)}; expected :invoke, :ok, :fail or :info`);
  if (typeof process !== 'number' && typeof process !== 'string')
    throw invalid(`:process is ${JSON.stringify(process)}; expected a number or a keyword`);
  if (typeof f !== 'string') throw invalid(`:f is missing; ${EXPECTED}`);
  const event = { process: typeof process === 'number' ? process : bareWord(process), f: bareWord(f), line };
  const timeMs = timeMsOf(time);
  return {
    ...event,
    type: type.slice(1) as HistoryEvent['type'],
    ...keyAndValue(places, readers, type, event.f, options),
    ...(timeMs !== undefined && { timeMs }),
  };
}

function readField(reader: EdnReader, places: Places, name: string): Plain {
  const place = places.get(name);
  return place === undefined ? null : reader.readAt(place);
}

/** `:time` is in nanoseconds, and was read as a string if it is above 2^53. */
function timeMsOf(time: Plain | undefined): number | undefined {
  const isNumeric = typeof time === 'number' || (typeof time === 'string' && !Number.isNaN(Number(time)));
  return isNumeric ? Number(time) / 1_000_000 : undefined;
}

function keyAndValue(
  places: Places,
  { values, line }: Readers,
  type: string,
  f: string,
  { nil, isIndependent = false, file }: ReadOptions,
): Pick<HistoryEvent, 'key' | 'value'> {
  // For :fail and :info, the key and value are taken from the invocation. The completion's value is often an error
  // message.
  if (type === ':fail' || type === ':info') return { key: null, value: null };
  const raw = readField(values, places, ':value');
  const [key, value] = isIndependent ? splitPair(raw, file, line) : [keyOf(readField(values, places, ':key')), raw];
  if (type !== ':ok' || nil === 'value') return { key, value };
  if (f === 'txn' && Array.isArray(value)) {
    return { key, value: withoutUnknownReads(value as readonly Plain[], nil) };
  }
  return { key, value: value === null && READS.has(f) ? undefined : value };
}
