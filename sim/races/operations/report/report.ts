// Formats the result of a test with `operations`: the gaps, the findings by cause, the warnings, and a table of what was tried.
import { groupBy, itemAt } from '../../../../runtime/collections/lists.js';
import { EFFECT_KINDS } from '../checks.js';
import { isTriple } from '../outcome/check-names.js';
import { headline, printable, type Finding } from './finding.js';
import { hasFailedPair, isEmpty, type SearchResult } from './result.js';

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
  [
    /-/,
    '-: not checked, because it was not asked for, an operation cannot be checked, the test stopped, or only a part of it ran',
  ],
] as const;

export function reportLines(result: SearchResult): readonly string[] {
  const { findings, gaps, operations, checks } = result;
  const warnings = [
    ...result.warnings,
    ...result.unusedEntries.map(
      (entry) => `accept: '${entry}' matches no finding and no changed data. Correct or remove it.`,
    ),
  ];
  const found = `${counted(findings.length + gaps.length, 'failure')} and ${counted(warnings.length, 'warning')}`;
  const effort = `${counted(result.trials, 'trial')}, ${counted(result.boots, 'boot')}`;
  const lines = [
    ...(isEmpty(result) ? ['No operation tested anything.'] : []),
    `${found} in ${counted(operations.length, 'operation')} (${effort})`,
  ];
  if (findings.some(({ kind }) => !['response', 'assertion', 'error'].includes(kind)))
    lines.push('A + row is only in this run. A - row is missing from it, compared with the nearest serial order.');
  for (const [heading, group] of groupBy(findings, ({ cause }) => cause)) lines.push(...groupLines(heading, group));
  // A gap often follows from a finding, as a doubled line in a file does.
  for (const { text, details = [], entries } of gaps) lines.push('', text, ...details, `  ${acceptLine(entries)}`);
  if (warnings.length > 0) lines.push('', ...warnings.map((warning) => `Warning: ${warning}`));
  if (findings.length + gaps.length === 0 && !checks.some((name) => name.endsWith(' delayed')))
    lines.push('', 'Add faults: {} to also interrupt each operation and delay its replies.');
  if (Object.keys(result.coverage).length > 0) lines.push('', ...tableLines(result), ...depthLines(result));
  return lines.map(printable);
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
function cellOf(check: string, { coverage, findings, acceptedChecks, gaps }: SearchResult): string {
  const hasFailed = [...findings, ...gaps].some(({ name }) => name === check);
  const tried = coverage[check];
  if (tried === undefined) return hasFailed ? '!' : '-';
  const { trials, missed, usedFreshBoots } = tried;
  const text = `${missed > 0 ? `${trials - missed}/` : ''}${trials}${usedFreshBoots ? 'b' : ''}`;
  if (hasFailed) return `${text}!`;
  return acceptedChecks.includes(check) ? `${text}a` : text;
}

/** The table of what was tried: a triangle with one cell for each pair, and a further column for each kind of single-operation check. */
function tableLines(result: SearchResult): readonly string[] {
  const { operations: names, coverage, hasReplicas, tested } = result;
  const effectKinds = EFFECT_KINDS.filter((kind) => names.some((name) => `${name} ${kind}` in coverage));
  const cells = names.map((name, row) => [
    ...names.map((other, column) => (column > row ? '' : cellOf(`${other} + ${name}`, result))),
    ...effectKinds.map((kind) => cellOf(`${name} ${kind}`, result)),
  ]);
  if (cells.flat().every((cell) => cell === '' || cell === '-')) return [];
  const labelOf = (name: string): string =>
    tested.length === 0 || tested.includes(name) ? name : `${name} (tested nothing)`;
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

/** Says how many of the deep orders were tried. */
function depthLines(result: SearchResult): readonly string[] {
  const { coverage, conflictingTriples, untriedTriples, checks, findings, gaps } = result;
  const { pairs = [], triples = [] } = Object.groupBy(Object.entries(coverage), ([name]) =>
    isTriple(name) ? 'triples' : 'pairs',
  );
  const share = (checks: typeof pairs): string => {
    const sum = (field: 'deep' | 'untried'): number => checks.reduce((total, [, one]) => total + one[field], 0);
    return `${sum('deep')} of ${sum('deep') + sum('untried')}`;
  };
  const skipped = checks.filter((name) => hasFailedPair(name, [...findings, ...gaps])).length;
  const reason = skipped > 0 ? ` Skipped ${skipped} in which a pair has failed.` : '';
  const next = untriedTriples.find((name) => !hasFailedPair(name, [...findings, ...gaps]));
  const ofTriples = `${triples.length} of ${counted(conflictingTriples, 'conflicting triple')}`;
  return [
    ...(pairs.some(([, { deep, untried }]) => deep + untried > 0)
      ? [`These include ${share(pairs)} deep orders, such as those with two interruptions.`]
      : []),
    ...(conflictingTriples > 0
      ? [`Three requests: tried ${ofTriples}${triples.length > 0 ? `, with ${share(triples)} orders` : ''}.${reason}`]
      : []),
    ...(next === undefined
      ? []
      : [`  To try another one, run orrery hunt with --only '${next}'. --json lists more in untriedTriples.`]),
  ];
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}
