// Formats the result of a test with `operations`: the gaps, the findings by cause, the warnings, and a table of what was tried.
import { groupBy, itemAt } from '../../../../runtime/collections/lists.js';
import { EFFECT_KINDS } from '../checks.js';
import type { Gap } from '../gaps.js';
import { headline, printable, type Finding } from './finding.js';

/** What was tried for one check. */
export interface Coverage {
  readonly trials: number;
  /** The trials in which the operation never got to the place of its interruption. */
  readonly missed: number;
  readonly usedFreshBoots: boolean;
}

export interface SearchResult {
  readonly operations: readonly { readonly name: string }[];
  readonly findings: readonly Finding[];
  /** Each gap and each finding fails the test. */
  readonly gaps: ReadonlyMap<string, Gap>;
  readonly warnings: ReadonlySet<string>;
  /** By the name of the check. */
  readonly coverage: ReadonlyMap<string, Coverage>;
  readonly acceptedFindings: ReadonlySet<string>;
  /** The operations that succeeded and reached a server. Empty until the search has ended. */
  readonly tested: ReadonlySet<string>;
  readonly hasReplicas: boolean;
  readonly lab: { readonly trials: number; readonly boots: number };
}

/** The legend. Each line is printed if a cell matches its pattern. */
const MARKS = [
  [/!/, '!: failed'],
  [/a/, 'a: accepted'],
  [
    /b/,
    "b: a boot for each trial, because the servers' memory or files change the outcome, or the data cannot be restored",
  ],
  [
    /\//,
    'm/n: of n trials, m reached the statement to delay or interrupt. The others took another path, and were checked too.',
  ],
  [/^0(?!\/)/, '0: no trial, because there was nothing to interrupt, a serial order failed, or the test stopped'],
  [/-/, '-: not checked, because it was not asked for, an operation cannot be checked, or the test stopped'],
] as const;

export function reportLines(result: SearchResult): readonly string[] {
  const { findings, gaps, warnings, operations, lab } = result;
  const found = `${counted(findings.length + gaps.size, 'failure')} and ${counted(warnings.size, 'warning')}`;
  const effort = `${counted(lab.trials, 'trial')}, ${counted(lab.boots, 'boot')}`;
  const lines = [`${found} in ${counted(operations.length, 'operation')} (${effort})`];
  if (findings.some(({ kind }) => !['response', 'assertion', 'error'].includes(kind)))
    lines.push('A + row is only in this run. A - row is missing from it, compared with the nearest serial order.');
  for (const [heading, group] of groupBy(findings, ({ cause }) => cause)) lines.push(...groupLines(heading, group));
  // A gap often follows from a finding, as a doubled line in a file does.
  for (const { text, details = [], entries } of gaps.values())
    lines.push('', text, ...details, `  ${acceptLine(entries)}`);
  if (warnings.size > 0) lines.push('', ...[...warnings].map((warning) => `Warning: ${warning}`));
  if (findings.length + gaps.size === 0 && ![...result.coverage.keys()].some((name) => name.endsWith(' delayed')))
    lines.push('', 'Add faults: {} to also interrupt each operation and delay its replies.');
  if (result.coverage.size > 0) lines.push('', ...tableLines(result));
  const example = findings.find(({ kind }) => kind !== 'error');
  if (example && operations.length > example.operations.length) lines.push('', rerunLine(example));
  return lines.map(printable);
}

function rerunLine({ name, operations }: Finding): string {
  return `To rerun one pair, for example ${name}, comment out all operations except ${operations.join(' and ')}, and run the test again.`;
}

/** The entries are JavaScript strings, so that the line can be copied into the test. */
function acceptLine(entries: readonly string[]): string {
  const strings = entries.map((entry) => `'${JSON.stringify(entry).slice(1, -1).replaceAll("'", "\\'")}'`);
  return `If this is harmless, add accept: [${strings.join(', ')}]`;
}

function groupLines(heading: string, findings: readonly Finding[]): readonly string[] {
  const lines = findings.flatMap(({ summary, details, entries }) => {
    const indented = [...details, ...(entries.length > 0 ? [acceptLine(entries)] : [])];
    return [`  ${summary}`, ...indented.map((line) => `    ${line}`)];
  });
  return ['', headline(heading, [...new Set(findings.flatMap(({ places }) => places))]), ...lines];
}

/** A cell such as `3/4b!`: three of four trials reached their statement, and `MARKS` explains the rest. */
function cellOf(check: string, { coverage, findings, acceptedFindings, gaps }: SearchResult): string {
  const hasFailed = [...findings, ...gaps.values()].some(({ name }) => name === check);
  const tried = coverage.get(check);
  if (tried === undefined) return hasFailed ? '!' : '-';
  const { trials, missed, usedFreshBoots } = tried;
  const text = `${missed > 0 ? `${trials - missed}/` : ''}${trials}${usedFreshBoots ? 'b' : ''}`;
  if (hasFailed) return `${text}!`;
  return acceptedFindings.has(check) ? `${text}a` : text;
}

/** The table of what was tried: a triangle with one cell for each pair, and a further column for each kind of single-operation check. */
function tableLines(result: SearchResult): readonly string[] {
  const { operations, coverage, hasReplicas, tested } = result;
  const names = operations.map(({ name }) => name);
  const effectKinds = EFFECT_KINDS.filter((kind) => names.some((name) => coverage.has(`${name} ${kind}`)));
  const cells = names.map((name, row) => [
    ...names.map((other, column) => (column > row ? '' : cellOf(`${other} + ${name}`, result))),
    ...effectKinds.map((kind) => cellOf(`${name} ${kind}`, result)),
  ]);
  const labelOf = (name: string): string => (tested.size === 0 || tested.has(name) ? name : `${name} (tested nothing)`);
  const header = ['', '', ...names.map((_, index) => `#${index + 1}`), ...effectKinds];
  const rows = [header, ...names.map((name, index) => [`#${index + 1}`, labelOf(name), ...itemAt(cells, index)])];
  const widths = header.map((_, column) => Math.max(...rows.map((row) => itemAt(row, column).length)));
  const legend = MARKS.filter(([mark]) => cells.flat().some((cell) => mark.test(cell)));
  return [
    `Interleavings tried for each pair, on one replica${hasReplicas ? ' and across two' : ' (set replicas: 2 to try two)'}:`,
    ...rows.map((row) => `  ${row.map((cell, column) => cell.padEnd(itemAt(widths, column))).join(' ')}`.trimEnd()),
    ...legend.map(([, text]) => `  ${text}`),
  ];
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
