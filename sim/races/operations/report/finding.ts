// Turns a trial with a wrong outcome into the text of a finding: a summary, the wrong rows, and the statements behind them.
import type { Access, AccessLog } from '../../access/access.js';
import type { Cause } from '../../access/cause.js';
import { Table } from '../../cause/table.js';
import { cut } from '../../../explanation/format/short-value.js';
import type { Outcome } from '../outcome/collector.js';
import type { Difference } from '../outcome/comparison.js';
import { byName, changedColumns, entriesFor, EXPIRING_MS_MAX, type Problem } from '../outcome/problems.js';
import { PROPERTY } from '../scenario.js';
import type { Polls, TrialRun } from '../trials/trial.js';
import { interruptedAccess, lineOf, sideBySide } from './statements.js';

/** A trial whose outcome is not allowed. */
export interface Suspect extends Problem {
  /** Of its check, such as `pay + refund`. */
  readonly name: string;
  /** Whether the operation must have all of its effect or none. */
  readonly isAtomic: boolean;
  readonly run: TrialRun;
}

/** A suspect that a fresh boot has confirmed. */
export interface Finding {
  readonly name: string;
  readonly operations: readonly string[];
  readonly kind: Problem['kind'];
  readonly isFailure: boolean;
  readonly summary: string;
  /** The heading of the findings that have the same kind and tables. */
  readonly cause: string;
  /** The statement that was interrupted, if the heading should name it. */
  readonly place: string | undefined;
  /** The entries of `accept` that would hide the wrong rows. */
  readonly entries: readonly string[];
  /** The lines under the summary. */
  readonly details: readonly string[];
}

const ROWS_MAX = 8;
const LINE_LENGTH_MAX = 160;
const VALUE_LENGTH_MAX = 40;

/** Whether it fails the test. Otherwise it is a warning. */
export function isFailure({ kind, isAtomic }: Suspect): boolean {
  return kind === 'half-finished' ? isAtomic : kind !== 'response' && kind !== 'expiring';
}

export function summaryOf({ name, kind, run, differences }: Suspect): string {
  const tables = tablesOf(differences);
  const texts = {
    data: `no serial order leaves this in ${tables}`,
    expiring: `no serial order leaves this in ${tables}, but it expires within ${EXPIRING_MS_MAX / 60_000} minutes`,
    response: 'a serial order leaves the same data, but gives other responses',
    'half-finished': `it had neither its whole effect nor none, in ${tables}`,
    repeated: `it did not have its effect exactly once, in ${tables}`,
    error: run.failure,
  };
  return `${name}: ${texts[kind]}`;
}

/** @param keep Saves the artifact, and returns the lines that say how to open it. */
export async function describeFinding(
  suspect: Suspect,
  log: AccessLog | undefined,
  polls: Polls,
  keep: (cause: Cause | undefined) => Promise<readonly string[]>,
): Promise<Finding> {
  const { name, kind, run, differences } = suspect;
  // If no operation started, the log has only the statements of `setup`.
  const accesses = run.spans.length === 0 ? [] : (log?.accesses ?? []);
  const place = placeOf(run, accesses);
  const tables = new Set(differences.map(({ row }) => row.name));
  const { shown, lines } = sideBySide({ run, tables, polls }, accesses);
  const notes = notesOf(suspect);
  const hasCause = kind !== 'error' && shown.length > 0;
  const cause = hasCause ? causeOf(suspect, notes, { works: [], sessions: [], ...log, accesses }, shown) : undefined;
  return {
    name,
    operations: [...new Set(run.trial.operations)],
    kind,
    isFailure: isFailure(suspect),
    summary: summaryOf(suspect),
    cause: headingOf(suspect, place),
    // The heading of a half-finished write has the place already. Findings about responses share a heading without one.
    place: kind === 'half-finished' || kind === 'response' ? undefined : place,
    details: [...notes, ...lines, ...(await keep(cause))],
    entries: entriesFor(differences),
  };
}

/** The interrupted statement and its line, such as `UPDATE carts (src/cart.js:12)`. */
function placeOf(run: TrialRun, accesses: readonly Access[]): string | undefined {
  if (!run.interrupted) return undefined;
  // The subject `db (UPDATE carts)` has the statement `UPDATE carts`.
  const statement = run.trial.interruption?.place.subject.replace(/^\S+ \((.*)\)$/, '$1');
  const line = lineOf(interruptedAccess(run, accesses));
  return `${statement?.replace(/^WITH /, 'a statement on ')}${line === undefined ? '' : ` (${line})`}`;
}

function headingOf({ kind, run, nearest, differences }: Suspect, place: string | undefined): string {
  const lacksRefusal = nearest !== undefined && hasRefusal(nearest) && !hasRefusal(run);
  const headings = {
    data: `Race on ${tablesOf(differences)}`,
    expiring: 'Race on expiring keys',
    response: lacksRefusal
      ? 'Both requests succeeded, where the serial order refuses one'
      : 'Responses that no serial order gives',
    'half-finished': place === undefined ? 'Half-finished write' : `Half-finished write at ${place}`,
    repeated: 'Not idempotent',
    error: 'A process failed or hung',
  };
  return headings[kind];
}

/** How the results and the rows differ from those of the nearest allowed outcome. */
function notesOf({ run, nearest, differences }: Suspect): readonly string[] {
  const results = nearest ? [`this run (+): ${resultsOf(run)}`, `${nearest.label} (-): ${resultsOf(nearest)}`] : [];
  return [...results, ...rowLines(differences)].map(printable);
}

/** The explanation that the artifact stores. The first of the `shown` statements is the key statement. */
function causeOf(suspect: Suspect, notes: readonly string[], log: AccessLog, shown: readonly Access[]): Cause {
  const table = new Table(log);
  table.mark(...shown.slice(0, 1));
  table.add(...shown);
  const { interruption } = suspect.run.trial;
  const kind = interruption === undefined || interruption.kind === 'hold' ? 'race' : 'fault';
  return { property: PROPERTY, summary: printable(summaryOf(suspect)), notes, ...table.finish(), kind };
}

function hasRefusal({ results }: Outcome): boolean {
  return results.some(({ isRefused }) => isRefused);
}

function tablesOf(differences: readonly Difference[]): string {
  return cut([...byName(differences).keys()].sort().join(', '), LINE_LENGTH_MAX / 2);
}

function resultsOf({ results }: Outcome): string {
  const texts = results.map(({ operation, status, value, reason }) => {
    // An operation has a status if it got a response, a value if it returned anything else, and otherwise it threw.
    const result = status ?? (value === 'null' ? 'done' : value) ?? `threw ${reason}`;
    return `${operation} → ${cut(String(result), VALUE_LENGTH_MAX)}`;
  });
  return texts.join(', ') || 'no change';
}

/** One line for each wrong row. A long row is cut, so the columns that differ come first, and masked or null ones last. */
function rowLines(differences: readonly Difference[]): readonly string[] {
  const lines = [...byName(differences)].flatMap(([name, rows]) => {
    const changed = new Set(changedColumns(rows));
    const rankOf = ([label, text]: readonly [string, string]): number => {
      if (changed.has(label)) return 0;
      const isMaskedOrNull = /^(<.*>|null)$/.test(text);
      return isMaskedOrNull ? 2 : 1;
    };
    return rows
      .toSorted((a, b) => b.count - a.count)
      .map(({ columns, count }) => {
        const cells = columns
          .toSorted((a, b) => rankOf(a) - rankOf(b))
          .map(([label, text]) => `${label}: ${cut(text, VALUE_LENGTH_MAX)}`);
        const times = Math.abs(count) > 1 ? `${Math.abs(count)} × ` : '';
        const [firstLabel] = columns[0] ?? [];
        // An empty row has a single column without a label.
        const values = firstLabel ? ` (${cells.join(', ')})` : '';
        return cut(`  ${count > 0 ? '+' : '-'} ${times}${name}${values}`, LINE_LENGTH_MAX);
      });
  });
  return lines.length > ROWS_MAX ? [...lines.slice(0, ROWS_MAX), `  and ${lines.length - ROWS_MAX} more rows`] : lines;
}

/** Removes control characters, because rows and responses come from the application. */
export function printable(line: string): string {
  return line.replace(/\p{Cc}/gu, ' ');
}
