import { isRecording, readReleased, sayMissing } from './released.mjs';
import { until } from './waiting.mjs';

/** Labels whose values come from the application or a histogram's buckets. The list has only the names of these labels. */
const OPEN_LABELS = ['task', 'le'];

const labelLine = (metric, [pair, label]) => `${metric} ${OPEN_LABELS.includes(label) ? `by ${label}` : pair}`;
const linesOf = (text) => [
  ...[...text.matchAll(/^# TYPE (orrery_\w+ \w+)/gm)].map(([, line]) => line),
  ...[...text.matchAll(/^(orrery_\w+)\{(.*)\}/gm)].flatMap(([, metric, labels]) =>
    [...labels.matchAll(/(\w+)="[^"]*"/g)].map((match) => labelLine(metric, match)),
  ),
];

/** Prints the metrics and labels of the release that the node lacks, and returns the node's last response. */
export async function sayMissingMetrics(api) {
  let text = '';
  // A busy node leaves out some values, so only a lasting gap counts. The gap is printed below.
  await until('all metrics', async () => {
    ({ text } = await api.send('GET', '/metrics'));
    const lines = linesOf(text);
    return isRecording || readReleased('metrics.txt').every((line) => lines.includes(line));
  }).catch(() => undefined);
  sayMissing('metrics.txt', linesOf(text).sort());
  return text;
}
