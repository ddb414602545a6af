import type { Plain } from '../../../runtime/schema/data.js';
import { canonical } from './canonical.js';
import { untagged } from './edn-values.js';
import { HistoryError } from './history-error.js';

/** A keyword without its colon. */
export function bareWord(text: string): string {
  return text.startsWith(':') ? text.slice(1) : text;
}

/** Converts an event's key to a string, or null if it has none. */
export function keyOf(value: Plain | undefined): string | null {
  if (value === undefined || value === null) return null;
  return typeof value === 'string' ? value : canonical(value);
}

/** Splits a jepsen.independent value into its key and its value. */
export function splitPair(raw: Plain, file: string, line: number): readonly [string | null, Plain] {
  const value = untagged(raw);
  if (!Array.isArray(value) || value.length !== 2) {
    throw new HistoryError(
      file,
      line,
      `the value is ${JSON.stringify(value).slice(0, 80)}; --independent expects a [key value] pair`,
    );
  }
  const [key, proper] = value as readonly Plain[];
  return [keyOf(key), proper ?? null];
}

/**
 * A nil in a transaction's read step is ambiguous. In Knossos, `[:read :x nil]` means that the result is unknown. In
 * Elle, `[:r :x nil]` means that the key had no value. This function drops the nil where it means unknown, which leaves
 * `[:read :x]`. `isNilUnknown`, if set, decides for both spellings.
 */
export function withoutUnknownReads(steps: readonly Plain[], isNilUnknown: boolean | undefined): readonly Plain[] {
  return steps.map((step) => {
    if (!Array.isArray(step) || step.length !== 3 || step[2] !== null) return step;
    const isUnknown = isNilUnknown ?? step[0] !== 'r';
    return isUnknown && (step[0] === 'r' || step[0] === 'read') ? (step.slice(0, 2) as readonly Plain[]) : step;
  });
}
