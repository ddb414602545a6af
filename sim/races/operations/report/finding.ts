// Turns a trial with a wrong outcome into the text of a finding: a summary, the wrong rows, and the statements behind them.
import { isDeadlock, type AccessLog } from '../../access/access.js';
import type { Cause, StatementTable } from '../../access/cause.js';
import { HEADER } from '../../changes/change-log.js';
import { cut } from '../../../explanation/format/short-value.js';
import type { Outcome } from '../outcome/collector.js';
import type { Difference } from '../outcome/comparison.js';
import { byName, changedCells } from '../outcome/differences.js';
import type { Problem } from '../outcome/problems.js';
import { FINDING_PROPERTY } from '../../../explanation/story/finding.js';
import { EPOCH_MS } from '../scenario.js';
import type { Suspect } from '../suspects.js';
import { isRace, type Polls } from '../trials/trial.js';
import { changesAny, isBackground } from './columns.js';
import { placesOf } from './places.js';
import { sideBySide } from './statements.js';

/** A suspect that a fresh boot has confirmed. */
export interface Finding {
  readonly name: string;
  readonly operations: readonly string[];
  readonly kind: Problem['kind'];
  readonly summary: string;
  /** The heading under which the report groups the findings with the same kind and tables. */
  readonly cause: string;
  /** The statements to blame, for the heading. */
  readonly places: readonly string[];
  /** The entries of `accept` that accept this finding and no other. */
  readonly entries: readonly string[];
  /** The lines under the summary. */
  readonly details: readonly string[];
}

const ROWS_MAX = 8;
const LINE_LENGTH_MAX = 160;
const VALUE_LENGTH_MAX = 40;
const RESULT_LENGTH_MAX = 100;
const PLACES_MAX = 4;
/** A word of this length is taken for an id or a hash if it has several digits, and is then shortened. */
const LONG_WORD = /[\w-]{24,}/g;
const SHORT_ID_LENGTH = 8;
const MEMORY_NOTE = "No two statements conflict, so the requests may share state in a server's memory.";

/** The first line of a finding, such as `pay + refund: no serial order leaves this in orders`. */
export function summaryOf(suspect: Suspect): string {
  const { name, kind, run, differences, operation, overtaking } = suspect;
  const tables = tablesOf(differences);
  if (overtaking !== undefined) {
    const [first, second] = overtaking;
    return `${name}: ${second} overtook the background work of ${first}, which changes ${tables || 'the responses'}`;
  }
  const failed = run.results.find((result) => result.isAssertion && result.operation === operation);
  const texts = {
    data: `no serial order leaves this in ${tables}`,
    response: 'no serial order gives these responses with this data',
    assertion: `an assertion of ${operation} failed: ${failed?.reason}`,
    'half-finished': `${hasOnlyExtraRows(suspect) ? 'it had more than its whole effect' : 'its effect differs from that of a complete run'}, in ${tables}`,
    'late-reply': `a reply came late, and no serial order leaves this in ${tables}`,
    repeated: `it did not have its effect exactly once, in ${tables}`,
    error: run.failure,
  };
  return `${name}: ${texts[kind]}`;
}

/**
 * Writes the finding for a confirmed suspect, and saves its artifact.
 * @param keep Saves the artifact with its explanation (a `Cause`), and returns the lines that say how to open it.
 */
export async function describeFinding(
  confirmed: Suspect,
  log: AccessLog | undefined,
  polls: Polls,
  keep: (cause: Cause | undefined) => Promise<readonly string[]>,
): Promise<Finding> {
  const { name, kind, run, differences, entries } = confirmed;
  // If no operation started, the log has only the statements of `setup`.
  const accesses = run.spans.length === 0 ? [] : (log?.accesses ?? []);
  const tables = new Set(differences.map(({ row }) => row.name));
  const { shown, lines, stored } = sideBySide({ run, tables, polls }, accesses);
  // Two jobs that race with each other need no overlapping requests either, but there the jobs are to blame.
  const writers = shown.filter((access) => changesAny(access, tables));
  const isBetweenJobs =
    writers.every((access) => isBackground(access, run)) && new Set(writers.map(({ work }) => work.id)).size > 1;
  const suspect = isBetweenJobs ? { ...confirmed, overtaking: undefined } : confirmed;
  const places = placesOf(run, tables, shown);
  const lacksConflict = isRace(run.trial) && places.length === 0 && (kind === 'data' || kind === 'response');
  const notes = [...notesOf(suspect), ...overlapNotes(suspect), ...(lacksConflict ? [MEMORY_NOTE] : [])];
  const heading = kind === 'response' && shown.some(({ reply }) => isDeadlock(reply)) ? 'Deadlock' : headingOf(suspect);
  const explanation =
    kind === 'error' ? undefined : causeOf(suspect, headline(heading, places), [...notes, ...stored.notes], stored);
  return {
    name,
    operations: [...new Set(run.trial.operations)],
    kind,
    summary: summaryOf(suspect),
    cause: heading,
    places,
    details: [...notes, ...lines, ...(await keep(explanation))],
    entries,
  };
}

/** A heading with the statements to blame, unless they are too many. */
export function headline(heading: string, places: readonly string[]): string {
  if (places.length === 0 || places.length > PLACES_MAX) return heading;
  return `${heading}, at ${withShortIds(new Intl.ListFormat('en-GB').format(places))}`;
}

function headingOf(suspect: Suspect): string {
  const { kind, run, nearest, differences, overtaking } = suspect;
  if (overtaking !== undefined)
    return `Race ${kind === 'data' ? `on ${tablesOf(differences)} ` : ''}with the background work of an earlier request`;
  const lacksRefusal = nearest !== undefined && hasRefusal(nearest) && !hasRefusal(run);
  const headings = {
    data: `Race on ${tablesOf(differences)}`,
    response: lacksRefusal
      ? 'Both requests succeeded, where the serial order refuses one'
      : 'Responses that no serial order gives',
    assertion: 'An assertion failed',
    'half-finished': `${hasOnlyExtraRows(suspect) ? 'Extra write' : 'Interrupted write'} in ${tablesOf(differences)}`,
    'late-reply': 'Wrong effect after a late reply',
    repeated: 'Not idempotent',
    error: 'A process failed or hung',
  };
  return headings[kind];
}

/** Whether the trial has left all that a complete run leaves, and more. */
function hasOnlyExtraRows({ nearest, differences }: Suspect): boolean {
  // A key that expires may be one that the trial has failed to delete.
  const isExtra = ({ count, row }: Difference): boolean => count > 0 && row.ttlMs === undefined;
  return nearest !== undefined && nearest.results.length > 0 && differences.every(isExtra);
}

/** A repeated request shows as a single + row, so this lists all of its calls, with the headers that tell them apart. */
function repeatNotes({ run, nearest, differences }: Suspect): readonly string[] {
  const names = new Set(differences.filter(({ row }) => row.kind === 'request').map(({ row }) => row.name));
  return [...names].flatMap((name) => {
    const [sent = [], expected = []] = [run, nearest].map((one) => one?.rows.filter((row) => row.name === name));
    if (expected.length === 0 || sent.length <= expected.length) return [];
    const startMs = EPOCH_MS + (run.spans[0]?.startMs ?? 0);
    const calls = sent.map(({ value }) => new Map(Object.entries(value as object)));
    const isShown = ([label, value]: readonly [string, unknown]): boolean =>
      !label.startsWith(HEADER) || calls.some((other) => other.get(label) !== value);
    const lines = sent.slice(0, ROWS_MAX).map(({ value, writtenMs = startMs }) => {
      const cells = Object.entries(value as object)
        .filter(isShown)
        .map(([label, cell]) => cellText(label, JSON.stringify(cell)));
      const values = cells.length > 0 ? ` (${cells.join(', ')})` : '';
      return cut(`  after ${Math.round(writtenMs - startMs)} ms${values}`, LINE_LENGTH_MAX);
    });
    return [`${name} was sent ${sent.length} times instead of ${expected.length}:`, ...lines];
  });
}

/** How the results and the rows differ from those of the nearest allowed outcome. */
function notesOf(suspect: Suspect): readonly string[] {
  const { run, nearest, differences, reader } = suspect;
  const results = nearest ? [`this run (+): ${resultsOf(run)}`, `${nearest.label} (-): ${resultsOf(nearest)}`] : [];
  const later = reader === undefined ? [] : [`This data expires, but a later ${reader} reads it.`];
  return [...results, ...rowLines(differences), ...repeatNotes(suspect), ...later].map(printable);
}

function overlapNotes({ overtaking }: Suspect): readonly string[] {
  if (overtaking === undefined) return [];
  const [first, second] = overtaking;
  return [
    `The two requests need not overlap. A client that awaits ${first} and then sends ${second} gets this outcome.`,
    `The order marked (-) differs because it waits for the queued or periodic work of its first request.`,
  ];
}

/** The explanation that the artifact stores. It repeats the report, so that the debugger agrees with the terminal. */
function causeOf({ run: { trial } }: Suspect, summary: string, notes: readonly string[], table: StatementTable): Cause {
  const kind = trial.interruption === undefined || isRace(trial) ? 'race' : 'fault';
  return { ...table, property: FINDING_PROPERTY, kind, summary: printable(summary), notes };
}

function hasRefusal({ results }: Pick<Outcome, 'results'>): boolean {
  return results.some(({ isRefused }) => isRefused);
}

function tablesOf(differences: readonly Difference[]): string {
  return cut(withShortIds([...byName(differences).keys()].sort().join(', ')), LINE_LENGTH_MAX / 2);
}

function withShortIds(text: string): string {
  return text.replace(LONG_WORD, (word) => (/\d\D+\d|\d{8}/.test(word) ? cut(word, SHORT_ID_LENGTH) : word));
}

export function resultsOf({ results }: Pick<Outcome, 'results'>): string {
  const texts = results.map(({ operation, status, value, reason }) => {
    // An operation has a status, a value or both, unless it threw.
    const shown = value?.includes(`"status":${status}`) ? [value] : [status, value === 'null' ? 'done' : value];
    const result = shown.join(' ').trim() || `threw ${reason}`;
    return `${operation} → ${cut(result, RESULT_LENGTH_MAX)}`;
  });
  return texts.join(', ') || 'no change';
}

/** One line for each wrong row. A long row is cut, so the columns that differ come first, and masked or null ones last. */
function rowLines(differences: readonly Difference[]): readonly string[] {
  const lines = [...byName(differences)].flatMap(([name, rows]) => {
    const changed = new Set(changedCells(rows).map(({ label }) => label));
    const rankOf = ([label, text]: readonly [string, string]): number => {
      if (changed.has(label)) return 0;
      const isMaskedOrNull = /^(<.*>|null)$/.test(text);
      return isMaskedOrNull ? 2 : 1;
    };
    return rows
      .toSorted((a, b) => b.count - a.count)
      .map(({ columns, count }) => {
        const cells = columns
          // An empty row has a single column without a label. A header is shown only if it is the difference.
          .filter(([label]) => label !== '' && (changed.has(label) || !label.startsWith(HEADER)))
          .toSorted((a, b) => rankOf(a) - rankOf(b))
          .map(([label, text]) => cellText(label, text));
        const times = Math.abs(count) > 1 ? `${Math.abs(count)} × ` : '';
        const values = cells.length > 0 ? ` (${cells.join(', ')})` : '';
        return cut(`  ${count > 0 ? '+' : '-'} ${times}${name}${values}`, LINE_LENGTH_MAX);
      });
  });
  return lines.length > ROWS_MAX ? [...lines.slice(0, ROWS_MAX), `  and ${lines.length - ROWS_MAX} more rows`] : lines;
}

/** A row is printed in parentheses, so a label such as `(lifetime)` drops its own. */
function cellText(label: string, text: string): string {
  return `${label.replace(/^\((.*)\)$/, '$1')}: ${cut(text, VALUE_LENGTH_MAX)}`;
}

/** Removes control characters, because rows and responses come from the application. */
export function printable(line: string): string {
  return line.replace(/\p{Cc}/gu, ' ');
}
