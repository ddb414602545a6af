import Table from 'cli-table3';
import { isStdout, reserveStdout } from './standard-output.js';
import { createColours, printable, printError, trustColours, type Colours } from './terminal-text.js';
import { UsageError } from './usage-error.js';

/**
 * Where a command prints: results go to stdout, notes to stderr. Colours and table borders are used only on a terminal.
 * Control characters are escaped, so callers can print any string.
 */
export interface Output {
  readonly isTerminal: boolean;
  readonly colours: Colours;
  print(line: string): void;
  /** Prints progress or a warning to stderr. Notes are not part of the result. */
  note(line: string): void;
}

/**
 * Creates the command's output. Call it before loading any user module. Otherwise the module could print to stdout and
 * corrupt the result.
 * @param documents The output files as the user named them. If one is stdout, all other output goes to stderr.
 * @throws UsageError if more than one is stdout.
 */
export function processOutput(...documents: readonly (string | undefined)[]): Output {
  const toStdout = documents.filter(isStdout).length;
  if (toStdout > 1) throw new UsageError('only one output can go to standard output. Write the other to a file.');
  if (toStdout === 1) reserveStdout();
  const results = toStdout === 1 ? process.stderr : process.stdout;
  const isTerminal = results.isTTY === true;
  const wantsColours = isTerminal && process.env['NO_COLOR'] === undefined && process.env['TERM'] !== 'dumb';
  return {
    isTerminal,
    colours: createColours(wantsColours),
    print: (line) => void results.write(`${printable(line)}\n`),
    note: printError,
  };
}

const NO_LINES_BETWEEN_ROWS = { mid: '', 'left-mid': '', 'mid-mid': '', 'right-mid': '' };
const NO_BORDERS = {
  chars: {
    ...NO_LINES_BETWEEN_ROWS,
    top: '',
    'top-left': '',
    'top-mid': '',
    'top-right': '',
    bottom: '',
    'bottom-left': '',
    'bottom-mid': '',
    'bottom-right': '',
    left: '',
    right: '',
    middle: '  ',
  },
  style: { 'padding-left': 0, 'padding-right': 0 },
};

/** Renders a table with borders on a terminal, and as tab-separated lines otherwise. */
export function renderTable(
  output: Output,
  heads: readonly string[],
  rows: readonly (readonly string[])[],
  rightAligned: readonly number[] = [],
): string {
  if (!output.isTerminal) {
    return [heads, ...rows].map((row) => row.map((cell) => cell.replace(/\r?\n|\t/g, ' ')).join('\t')).join('\n');
  }
  return drawTable({ chars: NO_LINES_BETWEEN_ROWS }, output, heads, rows, rightAligned);
}

/** Renders a table within a report for people. It has no borders, and stays aligned in a pipe or a log. */
export function renderColumns(...[output, heads, rows, rightAligned = []]: Parameters<typeof renderTable>): string {
  return drawTable(NO_BORDERS, output, heads, rows, rightAligned).replace(/ +$/gm, '');
}

function drawTable(
  { chars, style }: Table.TableConstructorOptions,
  ...[output, heads, rows, rightAligned = []]: Parameters<typeof renderTable>
): string {
  const table = new Table({
    head: heads.map((head) => printable(output.colours.bold(head))),
    style: { head: [], border: [], ...style },
    chars: { ...chars },
    colAligns: heads.map((_, index) => (rightAligned.includes(index) ? 'right' : 'left')),
  });
  for (const row of rows) table.push(row.map((cell) => printable(cell).replaceAll('\t', ' ')));
  return trustColours(table.toString());
}

/** Formats a duration, such as `12 ms`, `3.4 s`, `5 min 20 s`, `3 h 10 min` or `2 d 4 h`. */
export function formatDuration(ms: number): string {
  if (ms < 1000) return `${Math.round(ms)} ms`;
  if (ms < 59_950) return `${(ms / 1000).toFixed(1)} s`;
  const seconds = Math.round(ms / 1000);
  if (seconds < 3600) return twoUnits(Math.floor(seconds / 60), 'min', seconds % 60, 's');
  const minutes = Math.round(seconds / 60);
  if (minutes < 1440) return twoUnits(Math.floor(minutes / 60), 'h', minutes % 60, 'min');
  const hours = Math.round(minutes / 60);
  return twoUnits(Math.floor(hours / 24), 'd', hours % 24, 'h');
}

function twoUnits(large: number, largeUnit: string, small: number, smallUnit: string): string {
  return small === 0 ? `${large} ${largeUnit}` : `${large} ${largeUnit} ${small} ${smallUnit}`;
}

/** Formats a number with about three significant digits, such as `1,234`, `12.3` or `0.45`. */
export function formatNumber(value: number): string {
  const digits = value >= 100 || Number.isInteger(value) ? 0 : value >= 10 ? 1 : 2;
  return value.toLocaleString('en-GB', { maximumFractionDigits: digits });
}

/** Formats a count with its noun, such as `1 seed` or `2 seeds`. */
export function formatCount(count: number, noun: string): string {
  return `${formatNumber(count)} ${noun}${count === 1 ? '' : 's'}`;
}

export function printTable(...[output, ...table]: Parameters<typeof renderTable>): void {
  output.print(renderTable(output, ...table));
}
