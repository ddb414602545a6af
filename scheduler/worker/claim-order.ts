import { fnv1a } from '../../runtime/text-hash.js';

/**
 * A number from 0 to `below` - 1 that the text decides, and close texts differently (FNV-1a, 32 bits). Each worker gets its own
 * order of claiming, so that they seldom want the same execution at once.
 */
export function spread(text: string, below: number): number {
  return below <= 1 ? 0 : (fnv1a(text) >>> 0) % below;
}
