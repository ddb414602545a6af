import type { Plain } from '../../../runtime/schema/data.js';
import { endOfForm } from './edn-extent.js';
import { EdnReader } from './edn-reader.js';
import { EdnValues } from './edn-values.js';
import { HistoryError } from './history-error.js';
import { bareWord, splitPair, withoutUnknownReads } from './jepsen-values.js';
import type { History, HistoryEvent, ReadOptions } from './operation.js';
import { pairOutcomes } from './pair-events.js';

/** Matches an event such as `3 :invoke :cas [1 2]` at the end of a line. */
const EVENT = /(?:^|\s)(:?[\w.-]+)\s+:(invoke|ok|fail|info)\s+(\S+)(?:\s+(\S.*))?$/;
/** Matches the end of a logger's prefix: `INFO jepsen.util - ` or `… INFO [jepsen worker 0] jepsen.util: `. */
const LOGGER = /(?:^|\s)(jepsen\.[\w.$-]+)(?::|\s+-)$/;
/** Old versions of Jepsen log only events with this prefix, so any other such line is an error. */
const OLD_JEPSEN_PREFIX = /\bjepsen\.util\s+-\s/;
const EXPECTED = 'expected PROCESS :invoke|:ok|:fail|:info :F VALUE after "jepsen.util -"';
/** Matches the start of Knossos's final report, which repeats operations. */
const REPORT = /^\s*(?:not linearizable|linearizable prefix|world with|final paths)/i;

/** The logger of a line without a prefix, as in a history.txt file, which contains only events. */
const NO_LOGGER = '(none)';

interface Row {
  readonly logger: string;
  readonly process: string;
  readonly type: HistoryEvent['type'];
  readonly f: string;
  /** The value, optionally followed by an error message that is not EDN. */
  readonly rest: string;
}

export function isJepsenLogLine(line: string): boolean {
  return rowOf(line) !== undefined;
}

/**
 * Parses a Jepsen log. Events are lines of the form `PROCESS :invoke|:ok|:fail|:info :F VALUE [ERROR]`, with or without
 * a logger prefix. All other lines are ignored, and nil is an ordinary value.
 *
 * A failed compare-and-set without an error message is treated as a result: the comparison was false. Any other failure
 * gives no information about the state.
 * @throws HistoryError
 */
export function readJepsenLog(text: string, options: ReadOptions): History {
  return { format: 'jepsen-log', ...pairOutcomes(eventsOf(text, options), options.file, options.goesOn) };
}

function* eventsOf(text: string, options: ReadOptions): Generator<HistoryEvent> {
  const values = new EdnValues();
  let line = 0;
  /** A log may print each event through several loggers, so only the logger of the first event is read. */
  let logger: string | undefined;
  for (const written of linesOf(text)) {
    line++;
    const row = rowOf(written);
    if (row === undefined) {
      if (OLD_JEPSEN_PREFIX.test(written)) throw new HistoryError(options.file, line, EXPECTED);
      if (logger === NO_LOGGER && REPORT.test(written)) return;
      continue;
    }
    logger ??= row.logger;
    if (row.logger !== logger || row.process === ':nemesis') continue;
    yield eventOf(row, line, options, values);
  }
  if (logger === undefined) throw new HistoryError(options.file, 0, 'the log contains no operations');
}

/** Yields lines lazily, because a log can have millions of them. */
export function* linesOf(text: string): Generator<string> {
  for (let start = 0; start <= text.length;) {
    const end = text.indexOf('\n', start);
    yield text.slice(start, end < 0 ? text.length : end);
    if (end < 0) return;
    start = end + 1;
  }
}

function rowOf(line: string): Row | undefined {
  // A cheap test first, because most lines are not events.
  if (!/\s:(?:invoke|ok|fail|info)\s/.test(line)) return undefined;
  const match = EVENT.exec(line.trimEnd());
  if (match === null) return undefined;
  const before = line.slice(0, match.index).trimEnd();
  const logger = before === '' ? NO_LOGGER : LOGGER.exec(before)?.[1];
  const [, process = '', type = '', f = '', rest = ''] = match;
  const isEvent = process === ':nemesis' || f.startsWith(':');
  if (logger === undefined || !isEvent) return undefined;
  return { logger, process, type: type as HistoryEvent['type'], f: bareWord(f), rest };
}

function eventOf({ process, type, f, rest }: Row, line: number, options: ReadOptions, values: EdnValues): HistoryEvent {
  const event = { process: /^\d+$/.test(process) ? Number(process) : bareWord(process), f, line };
  if (type === 'fail' && f === 'cas' && isOneVector(rest)) return { ...event, type: 'ok', key: null, value: false };
  if (type === 'info' || type === 'fail') return { ...event, type, key: null, value: null };
  const reader = new EdnReader(rest, options.file, line, values);
  const raw = reader.hasNext() ? reader.read() : null;
  const [key, value] = options.isIndependent === true ? splitPair(raw, options.file, line) : [null, raw];
  return { ...event, type, key, value: type === 'ok' ? resultOf(f, value, options) : value };
}

/** Returns true if the string is just the argument of a cas, with no error message after it. */
function isOneVector(text: string): boolean {
  return text.startsWith('[') && endOfForm(text, 0) === text.length;
}

function resultOf(f: string, value: Plain, { nil }: ReadOptions): Plain | undefined {
  if (nil !== 'unknown') return value;
  const isTransaction = f === 'txn' && Array.isArray(value);
  return isTransaction ? withoutUnknownReads(value as readonly Plain[], 'unknown') : (value ?? undefined);
}
