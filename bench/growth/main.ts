import { writeFileSync } from 'node:fs';
import { formatDuration, formatNumber, processOutput } from '../../terminal/output.js';
import { flag, parseFlags } from '../flags.js';
import { printTable } from '../tables.js';
import { usedCpuMs } from '../usage.js';
import { runLong, STRETCH } from './long-run.js';
import { findGrowth, seriesOf, thirdsOf } from './trend.js';

const BARS = '▁▂▃▄▅▆▇█';
const SAMPLES_PER_BAR = 6;

/** Draws the peaks as a sparkline, scaled from zero to the maximum. */
function plot(sizes: readonly number[]): string {
  const most = Math.max(1, ...sizes);
  const peaks = sizes.flatMap((_, at) =>
    at % SAMPLES_PER_BAR === 0 ? Math.max(...sizes.slice(at, at + SAMPLES_PER_BAR)) : [],
  );
  return peaks.map((peak) => BARS[Math.round((peak / most) * (BARS.length - 1))]).join('');
}

const { hours, json } = parseFlags('Simulates the scheduler under load and faults. Fails if its state keeps growing.', {
  hours: flag.number('the simulated time', 168, 2, 1000),
  json: flag.text('write the samples to this file'),
});
const wanted = { forMs: hours * 3_600_000, submitEveryMs: 20_000, kept: 500, samples: 168, faultEverySamples: 2 };
const output = processOutput();
output.print(
  `${formatDuration(wanted.forMs)} with a submission every ${formatDuration(wanted.submitEveryMs)}; heartbeats, leases and ` +
    `timeouts are ${STRETCH} times the default; keeping ${wanted.kept} runs and log entries`,
);
const { samples, effects, result } = runLong(wanted, (soFar) => {
  const count = soFar.length;
  if (json !== undefined) writeFileSync(json, JSON.stringify(Object.fromEntries(seriesOf(soFar))));
  const leftMs = (performance.now() / count) * (wanted.samples - count);
  if (count % SAMPLES_PER_BAR === 1) output.note(`sample ${count} of ${wanted.samples}, ETA ${formatDuration(leftMs)}`);
});
const series = seriesOf(samples);
const growing = findGrowth(series);
const shown = [...series].filter(([name]) => !name.includes('.') || growing.includes(name));
const rows = shown.map(([name, sizes]) => [
  name,
  plot(sizes),
  ...thirdsOf(sizes).map(({ least, most }) => `${formatNumber(least)}..${formatNumber(most)}`),
  growing.includes(name) ? output.colours.red('GROWS') : '',
]);
printTable(['what', 'over time', '2nd quarter', '3rd quarter', '4th quarter', ''], rows);
for (const { property, message } of result.violations) output.print(`${property}: ${message}`);
output.print(
  `${formatNumber(result.steps)} steps, ${formatNumber(effects)} effects, ${result.plan.faults.length} faults, ` +
    `${formatDuration(usedCpuMs())} of CPU time: ${growing.length} of ${formatNumber(series.size)} sizes grow`,
);
process.exitCode = growing.length === 0 && result.verdict === 'passed' ? 0 : 1;
