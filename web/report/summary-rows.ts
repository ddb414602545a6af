import { percentile, type CoordinatorFigures } from './comparison.js';
import { durationLabel } from './distribution-plot.js';

/** One row of the comparison: its label, and a function that formats a coordinator's value. */
export interface SummaryRow {
  readonly name: string;
  read(figures: CoordinatorFigures): string;
}

/** The rows of the comparison, for both the terminal and the HTML report. */
export const SUMMARY_ROWS: readonly SummaryRow[] = Object.freeze([
  { name: 'consistency', read: (one) => one.consistency },
  { name: 'each effect is applied once', read: (one) => one.effectOnce },
  { name: 'seeds (failed)', read: (one) => `${one.seeds} (${one.failedSeeds.length})` },
  { name: 'tasks accepted', read: (one) => String(one.tasksAccepted) },
  { name: 'tasks lost', read: (one) => String(one.tasksLost) },
  { name: 'tasks executed twice', read: (one) => String(one.executedTwice) },
  { name: 'effects applied twice', read: (one) => String(one.effectsTwice) },
  { name: 'duplicate or stale effects blocked', read: (one) => String(one.effectsRefused) },
  { name: 'crash to next completed task, median / p99', read: (one) => medianAndP99(one.timesToRecoverMs) },
  { name: 'time without a leader, median / p99', read: (one) => medianAndP99(one.leaderSwitchesMs) },
  { name: 'time with two would-be leaders, total', read: (one) => `${(one.splitBrainMs / 1000).toFixed(1)} s` },
  { name: 'simulated time, total', read: (one) => `${(one.simulatedMs / 3_600_000).toFixed(2)} h` },
  {
    name: 'simulation speed, simulated s/s',
    read: (one) => String(Math.round(one.simulatedMs / Math.max(1, one.wallMs))),
  },
  { name: 'simulation speed, seeds/s', read: (one) => (one.seeds / (Math.max(1, one.wallMs) / 1000)).toFixed(1) },
]);

/** Notes that are printed below the comparison table. They explain which rows indicate real harm and which do not. */
export const SUMMARY_NOTES: readonly string[] = Object.freeze([
  'Only failed seeds, lost tasks and effects applied twice mean harm. Counts are totals over all seeds, and times are simulated.',
  'The first two rows are guarantees, and the others are measurements. A schedule counts as one task. "never occurred" means that no seed gave a sample, for example because no node crashed.',
  'A task may be executed twice after a fault. The sink (the system that tasks write to) should then block the second effect by its fencing token or run id.',
  'Two would-be leaders: two nodes both believed that they were the leader, usually because the old one had not yet noticed its replacement. A linearizable coordinator rejects the writes of the old leader, so this does no harm. Under gossip, both can start the same task.',
]);

function medianAndP99(valuesMs: readonly number[]): string {
  const median = percentile(valuesMs, 50);
  const p99 = percentile(valuesMs, 99);
  return median === undefined || p99 === undefined
    ? 'never occurred'
    : `${durationLabel(median)} / ${durationLabel(p99)}`;
}
