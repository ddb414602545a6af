import type { Plain } from '../../../runtime/schema/data.js';
import { canonical } from './canonical.js';
import { untagged } from './edn-values.js';
import { HistoryError } from './history-error.js';

export function bareWord(text: string): string {
  return text.startsWith(':') ? text.slice(1) : text;
}

export function keyOf(value: Plain | undefined): string | null {
  if (value === undefined || value === null) return null;
  return typeof value === 'string' ? value : canonical(value);
}

/** Splits a jepsen.independent value into its key and its value. */
export function splitPair(raw: Plain, file: string, line: number): readonly [string | null, Plain] {
  const value = untagged(raw);
  if (!Array.isArray(value) || value.length !== 2) {
    const shown = JSON.stringify(value).slice(0, 80);
    throw new HistoryError(file, line, `the value is ${shown}; --independent expects a [key value] pair`);
  }
  const [key, inner] = value as readonly Plain[];
  return [keyOf(key), inner ?? null];
}

/**
 * A nil in a transaction's read step is ambiguous. In Knossos, `[:read :x nil]` means that the result is unknown. In
 * Elle, `[:r :x nil]` means that the key had no value. This function drops the nil where it means unknown, which leaves
 * `[:read :x]`. If `nil` is `unknown`, it does so for both spellings.
 */
export function withoutUnknownReads(steps: readonly Plain[], nil: 'unknown' | undefined): readonly Plain[] {
  return steps.map((step) => {
    if (!Array.isArray(step) || step.length !== 3) return step;
    const [kind, key = null, value] = step as readonly Plain[];
    const isUnknown = value === null && (kind === 'read' || (kind === 'r' && nil === 'unknown'));
    return isUnknown ? [kind, key] : step;
  });
}
