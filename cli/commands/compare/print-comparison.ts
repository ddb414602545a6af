import { printTable, type Output } from '../../../terminal/output.js';
import { SITUATIONS } from '../../../web/report/compare/descriptions.js';
import * as summary from '../../../web/report/compare/summary.js';
import type { Comparison } from '../../../web/report/comparison.js';

export function printComparison(output: Output, comparison: summary.Results): void {
  const { situations, figures } = comparison;
  const { bold, dim } = output.colours;
  const heads = ['', ...figures.map(({ coordinator }) => coordinator)];
  const simulations = summary.simulationsPerCell(comparison);
  const isRanked = summary.isRanked(comparison);
  const outages = situations.map((result) => [
    SITUATIONS[result.situation].label,
    ...result.coordinators.map(summary.outageCell),
    ...(isRanked ? [summary.rankingCell(result)] : []),
  ]);
  output.print(`${bold('Time without service')}: the median (and range) of ${simulations}`);
  printTable(output, isRanked ? [...heads, 'shortest first'] : heads, outages);
  for (const note of [summary.starNote(comparison), summary.storeNote(figures)])
    if (note !== undefined) output.print(dim(note));
  const harm = situations.map(({ situation, coordinators }) => [
    SITUATIONS[situation].label,
    ...coordinators.map(({ samples }) => summary.harmCell(samples)),
  ]);
  output.print('');
  output.print(`${bold('Tasks lost / run twice / applied twice')}: the totals of ${simulations}`);
  printTable(output, heads, [...harm, ...summary.totalRows(comparison)]);
  output.print(dim(summary.FENCING_NOTE));
  output.print('');
  for (const { question, answer, evidence } of summary.answersOf(comparison))
    output.print(`${bold(`${question}: ${answer}`)} (${evidence})`);
}

/** Prints the last line, which says how much was checked on threads. */
export function printDeterminism(output: Output, comparison: Comparison, isDeterministic: boolean): void {
  const { green, red } = output.colours;
  const coverage = summary.threadCoverage(comparison);
  if (!isDeterministic) output.print(red(`determinism check failed: ${coverage}`));
  else if (comparison.placements.length === 0) output.print(`determinism check covered ${coverage}`);
  else output.print(green(`determinism check passed: ${coverage}`));
}
