import { percentile } from '../../../web/report/comparison.js';
import { formatNumber, renderTable, type Output } from '../../../terminal/output.js';
import type { Latency, LeaderChange, LoadFigures } from '../../../props/trials/load/figures.js';

const BAR_LENGTH = 40;

const ROWS: Readonly<Record<string, (figures: LoadFigures) => readonly (number | null | undefined)[]>> = Object.freeze({
  'tasks per second: offered / accepted / completed': (one) => [
    one.offeredPerSecond,
    one.acceptedPerSecond,
    one.donePerSecond,
  ],
  'tasks never sent (cluster too slow)': (one) => [one.unsent],
  'ms until accepted: p50 / p90 / p99 / max': (one) => percentiles(one.accepted),
  'ms until completed: p50 / p90 / p99 / max': (one) => percentiles(one.done),
  'leaders killed': (one) => [one.leaderChanges.length],
  'ms from kill to new leader: p50 / max': (one) => afterDeaths(one, 'electedMs'),
  'ms from kill to next task accepted: p50 / max': (one) => afterDeaths(one, 'acceptedMs'),
  'ms from kill to next task completed: p50 / max': (one) => afterDeaths(one, 'doneMs'),
});

/** The rows of the summary table, for both the terminal and the report. Each has a label and one cell per mode. */
export function summaryRows(all: readonly LoadFigures[]): readonly (readonly string[])[] {
  const written = (value: number | null | undefined): string => (typeof value === 'number' ? formatNumber(value) : '-');
  return Object.entries(ROWS).map(([name, read]) => [name, ...all.map((one) => read(one).map(written).join(' / '))]);
}

export function printSummary(output: Output, all: readonly LoadFigures[]): void {
  for (const { mode, done } of all) {
    output.print(`\n${mode}: latency until completed`);
    const most = Math.max(...done.histogram.map(({ count }) => count));
    for (const { upToMs, count } of done.histogram) {
      const bar = '#'.repeat(Math.ceil((BAR_LENGTH * count) / most));
      output.print(`  up to ${formatNumber(upToMs).padStart(6)} ms  ${bar.padEnd(BAR_LENGTH)} ${formatNumber(count)}`);
    }
  }
  output.print(`\n${renderTable(output, ['', ...all.map(({ mode }) => mode)], summaryRows(all))}`);
}

function percentiles({ p50Ms, p90Ms, p99Ms, maxMs }: Latency): readonly (number | null)[] {
  return [p50Ms, p90Ms, p99Ms, maxMs];
}

function afterDeaths({ leaderChanges }: LoadFigures, until: keyof LeaderChange): readonly (number | undefined)[] {
  const valuesMs = leaderChanges.flatMap((change) => change[until] ?? []);
  return [percentile(valuesMs, 50), percentile(valuesMs, 100)];
}
