import type { ObservedRecord } from '../../../runtime/actor/observation.js';
import type { RanLine } from '../../world/host/machine.js';
import { cut, cutAtDifference } from '../../explanation/format/short-value.js';

const LINES_MAX = 3;
const TEXT_LENGTH_MAX = 80;

/**
 * Lists the first lines that repeated a value more often than in a passing run. A race in memory shows in no statement, but
 * makes two requests get the same value.
 */
export function describeRepeatedValues(
  failing: readonly ObservedRecord[],
  passing: readonly ObservedRecord[],
): readonly string[] {
  const usual = valuesByLine(passing);
  return [...valuesByLine(failing)]
    .flatMap(([line, values]) => {
      const others = usual.get(line) ?? [];
      if (values.length !== others.length || new Set(values).size >= new Set(others).size) return [];
      const [own, other] = cutAtDifference(values.join(', '), others.join(', '), TEXT_LENGTH_MAX);
      return `${line} got ${own} in this run, and ${other} in a passing run.`;
    })
    .slice(0, LINES_MAX);
}

function valuesByLine(narration: readonly ObservedRecord[]): ReadonlyMap<string, readonly string[]> {
  const values = new Map<string, string[]>();
  for (const { observation } of narration) {
    if (observation.type !== 'process-callback') continue;
    for (const { place, source, value } of observation['lines'] as unknown as readonly RanLine[]) {
      if (value === undefined) continue;
      const line = `${place} (${cut(source, TEXT_LENGTH_MAX)})`;
      if (!values.has(line)) values.set(line, []);
      values.get(line)!.push(value);
    }
  }
  return values;
}
