import { checkedSeed, type CoordinatorFigures, type PlacementCheck } from '../../../web/report/comparison.js';
import { SUMMARY_NOTES, SUMMARY_ROWS } from '../../../web/report/summary-rows.js';
import { printTable, type Output } from '../../../terminal/output.js';

export function printComparison(output: Output, figures: readonly CoordinatorFigures[]): void {
  const heads = ['', ...figures.map(({ coordinator }) => coordinator)];
  const rows = SUMMARY_ROWS.map(({ name, read }) => [name, ...figures.map((one: CoordinatorFigures) => read(one))]);
  printTable(output, heads, rows);
  for (const note of SUMMARY_NOTES) output.print(output.colours.dim(note));
}

/** Prints whether the seeds had the same fingerprints with one thread per node. */
export function printPlacementChecks(output: Output, placements: readonly PlacementCheck[]): void {
  if (placements.length === 0) return;
  const different = placements.filter(({ inline, threads }) => inline !== threads);
  if (different.length === 0) {
    const rows = placements.map((check) => [check.scenario, checkedSeed(check), check.inline, check.threads]);
    printTable(
      output,
      ['scenario', 'seed', 'fingerprint (hash of all events) on one thread', 'with one thread per node'],
      rows,
    );
    const seeds = placements.map(({ scenario, seed }) => `${scenario} ${seed}`).join(', ');
    output.print(
      output.colours.green(
        `determinism check passed: same fingerprints inline and with one thread per node (${seeds})`,
      ),
    );
  }
  for (const { scenario, seed, inline, threads } of different) {
    output.print(
      output.colours.red(
        `${scenario}, seed ${seed} is not deterministic: fingerprint ${inline} inline, ${threads} with one thread per node`,
      ),
    );
  }
}
