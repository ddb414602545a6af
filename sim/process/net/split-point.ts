import type { Random } from '../../../runtime/ports.js';
import type { Connection } from './connection.js';

const EDGE_BYTES = 6;
const SEARCHED_BYTES = 2_048;

/**
 * Chooses how many of the available bytes a partial read returns. Parsers break in a length prefix, in a terminator or
 * inside a character, so half of the splits go there.
 */
export function splitPoint(random: Random, connection: Connection, available: number): number {
  const edge = random.between(1, Math.min(EDGE_BYTES, available - 1));
  const choice = random.between(0, 5);
  if (choice === 0) return edge;
  if (choice === 1) return available - edge;
  if (choice === 2) {
    const bytes = connection.peek(Math.min(available, SEARCHED_BYTES));
    const insideCharacter = bytes.findIndex((byte, index) => index > 0 && byte >> 6 === 0b10);
    if (insideCharacter > 0) return insideCharacter;
  }
  return random.between(1, available - 1);
}
