// Formats the result of a test with `operations`: the findings by cause, the warnings, and a table of what was tried.
import { groupBy, itemAt } from '../../../../runtime/collections/lists.js';
import { printable, type Finding } from './finding.js';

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
  readonly warnings: readonly string[];
  /** Why some operations or pairs could not be checked. Each fails the test. */
  readonly unchecked: ReadonlyMap<string, string>;
  /** By the name of the check. */
  readonly coverage: ReadonlyMap<string, Coverage>;
  readonly acceptedFindings: ReadonlySet<string>;
  /** The operations that succeeded and reached a server. Empty until the search has ended. */
  readonly tested: ReadonlySet<string>;
  readonly hasReplicas: boolean;
  readonly lab: { readonly trials: number; readonly boots: number };
}

const MARKS = {
  '!': 'failed',
  '?': 'warning',
  a: 'accepted',
  b: "a boot for each trial, because the servers' memory changes the outcome",
  '/': 'not all reached the planned statement',
};

export function reportLines(result: SearchResult): readonly string[] {
  const { findings, warnings, unchecked, operations, lab } = result;
  const failures = findings.filter(({ isFailure }) => isFailure);
  const failuresFirst = [...failures, ...findings.filter(({ isFailure }) => !isFailure)];
  const groups = groupBy(failuresFirst, ({ isFailure, cause }) => (isFailure ? cause : `Warning: ${cause}`));
  const warningCount = findings.length - failures.length + warnings.length;
  const example = failures.find(({ kind }) => kind !== 'error');
  const found = `${counted(failures.length + unchecked.size, 'failure')} and ${counted(warningCount, 'warning')}`;
  const effort = `${counted(lab.trials, 'trial')}, ${counted(lab.boots, 'boot')}`;
  const lines = [`${found} in ${counted(operations.length, 'operation')} (${effort})`];
  if (findings.some(({ entries }) => entries.length > 0))
    lines.push('A + row is only in this run. A - row is missing from it, compared with the nearest serial order.');
  for (const [name, reason] of unchecked) lines.push('', `${name} cannot be checked, because ${reason}`);
  for (const [heading, group] of groups) lines.push(...groupLines(heading, group));
  if (warnings.length > 0) lines.push('', ...warnings.map((warning) => `Warning: ${warning}`));
  if (result.coverage.size > 0) lines.push('', ...tableLines(result));
  if (example) lines.push(...adviceLines(example, operations.length));
  return lines.map(printable);
}

function adviceLines({ name, entries, operations }: Finding, operationCount: number): readonly string[] {
  const accept = `If a finding is harmless, add its name or its data to accept, as in '${name}' or '${entries[0]}'.`;
  const rerun = `To rerun one pair, for example ${name}, comment out all operations except ${operations.join(' and ')}, and run the test again.`;
  return operationCount > operations.length ? ['', accept, rerun] : ['', accept];
}

function groupLines(heading: string, findings: readonly Finding[]): readonly string[] {
  const places = [...new Set(findings.flatMap(({ place }) => place ?? []))];
  return [
    '',
    places.length > 0 && places.length <= 2 ? `${heading}, at ${places.join(' and ')}` : heading,
    ...findings.flatMap(({ summary, details }) => [`  ${summary}`, ...details.map((line) => `    ${line}`)]),
  ];
}

/** A cell such as `3/4b!`: three of four trials reached their statement, and `MARKS` explains the rest. */
function cellOf(check: string, { coverage, findings, acceptedFindings, unchecked }: SearchResult): string {
  if (unchecked.has(check)) return '!';
  const tried = coverage.get(check);
  if (tried === undefined) return '-';
  const { trials, missed, usedFreshBoots } = tried;
  const text = `${missed > 0 ? `${trials - missed}/` : ''}${trials}${usedFreshBoots ? 'b' : ''}`;
  const own = findings.filter(({ name }) => name === check);
  if (own.some(({ isFailure }) => isFailure)) return `${text}!`;
  if (own.length > 0) return `${text}?`;
  return acceptedFindings.has(check) ? `${text}a` : text;
}

function tableLines(result: SearchResult): readonly string[] {
  const { operations, coverage, hasReplicas, tested } = result;
  const names = operations.map(({ name }) => name);
  const extras = ['interrupted', 'repeated'].filter((extra) => names.some((name) => coverage.has(`${name} ${extra}`)));
  const cells = names.map((name, row) => [
    ...names.map((other, column) => (column > row ? '' : cellOf(`${other} + ${name}`, result))),
    ...extras.map((extra) => cellOf(`${name} ${extra}`, result)),
  ]);
  const labelOf = (name: string): string => (tested.size === 0 || tested.has(name) ? name : `${name} (tested nothing)`);
  const header = ['', '', ...names.map((_, index) => `#${index + 1}`), ...extras];
  const rows = [header, ...names.map((name, index) => [`#${index + 1}`, labelOf(name), ...itemAt(cells, index)])];
  const widths = header.map((_, column) => Math.max(...rows.map((row) => itemAt(row, column).length)));
  const legend = Object.entries(MARKS).filter(([mark]) => cells.join().includes(mark));
  return [
    `Interleavings tried for each pair, on one replica${hasReplicas ? ' and across two' : ' (set replicas: 2 to try two)'}:`,
    ...rows.map((row) => `  ${row.map((cell, column) => cell.padEnd(itemAt(widths, column))).join(' ')}`.trimEnd()),
    ...(legend.length > 0 ? [`  ${legend.map((entry) => entry.join(' ')).join('; ')}`] : []),
  ];
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
