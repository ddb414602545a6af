// A hint for failures that no statement explains. A race in memory shows in no statement, but it often makes two requests get
// the same value, as when both run `id = next` before either runs `next++`.
import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { RanLine } from '../../world/host/machine.js';
import { cut, cutAtDifference } from '../../explanation/format/short-value.js';
import { append } from '../../../runtime/collections/lists.js';

const LINES_MAX = 3;
const TEXT_LENGTH_MAX = 80;

type Narration = readonly ObservedRecord[];

/** Lists the first lines of the application that repeated a value more often than in a passing run. */
export function describeRepeatedValues(failing: Narration, passing: Narration): readonly string[] {
  const passingByLine = valuesByLine(passing);
  return [...valuesByLine(failing)]
    .flatMap(([line, values]) => {
      const passingValues = passingByLine.get(line) ?? [];
      const repeatsMore = values.length === passingValues.length && new Set(values).size < new Set(passingValues).size;
      if (!repeatsMore) return [];
      const [failingText, passingText] = cutAtDifference(values.join(', '), passingValues.join(', '), TEXT_LENGTH_MAX);
      return `${line} got ${failingText} in this run, and ${passingText} in a passing run.`;
    })
    .slice(0, LINES_MAX);
}

function valuesByLine(narration: Narration): ReadonlyMap<string, readonly string[]> {
  const values = new Map<string, string[]>();
  for (const { observation } of narration) {
    if (observation.type !== 'process-callback') continue;
    for (const { place, source, value } of observation['lines'] as unknown as readonly RanLine[]) {
      if (value !== undefined) append(values, `${place} (${cut(source, TEXT_LENGTH_MAX)})`, value);
    }
  }
  return values;
}
