// Tells a stale cache entry from a harmless one. After a revocation has raised the version to 1, a slow reader may still write
// `permissions:v0`. No serial order leaves that entry, but no later operation reads it, so it does not count.
import type { Access } from '../../access/access.js';
import type { Difference } from './comparison.js';
import { SHORT_LIVED_MS_MAX } from './problems.js';

/** These commands neither read nor replace a key's value. */
const IGNORES_VALUE = /^(keys|scan|watch|p?expire(at)?)\b/i;
const REPLACES_VALUE = /^(set(?!.* get\b)|p?setex|mset|del|unlink)\b/i;
/** The replies of these commands, such as `[nil]` or `0`, are not empty when a key is missing. */
const REPORTS_MISSING_KEY = /^(mget|exists)\b/i;

/**
 * Whether a key that expires may be a cache entry. A missing or short-lived key always may. A long-lived key is one only if the
 * trial looked it up, as a cache does. So a voucher that was issued twice counts as a race, although no operation reads it.
 */
export function isDerived({ row, count }: Difference, ofTrial: readonly Access[]): boolean {
  if (count < 0 || (row.ttlMs ?? Infinity) <= SHORT_LIVED_MS_MAX) return true;
  return usesOf(row.name, ofTrial).some(({ touches }) => touches.every(({ mode }) => mode === 'read'));
}

/**
 * Whether a later operation reads the value that the trial left in the key. A lookup that finds nothing is an ordinary cache
 * miss.
 */
export function isRead({ row, count }: Difference, later: readonly Access[]): boolean {
  const [first] = usesOf(row.name, later);
  // If the key has a wrong value and is not missing, that value is another difference, with a positive count.
  if (first === undefined || (count < 0 && REPORTS_MISSING_KEY.test(first.text))) return false;
  // A script may reply with nil whatever it has read.
  if (count > 0 && /^(eval|fcall)/i.test(first.text)) return true;
  const isEmpty = first.reply?.isEmpty === true;
  // `SET … NX` has an empty reply if it finds the key.
  return REPLACES_VALUE.test(first.text) ? isEmpty : !isEmpty;
}

/** The commands that read or write the value of a row's key, in order. */
function usesOf(name: string, accesses: readonly Access[]): readonly Access[] {
  // The name of a row starts with the number of its database, unless that is 0.
  const keys = [name, name.replace(/^\d+:/, '')];
  return accesses.filter(
    ({ text, touches }) =>
      !IGNORES_VALUE.test(text) &&
      touches.some(
        (touch) =>
          touch.kind === 'key' &&
          keys.some((key) => (touch.isPrefix ? key.startsWith(touch.name) : key === touch.name)),
      ),
  );
}
