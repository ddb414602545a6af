import { LOG_LIMITS } from './lines.js';

/*
 * A log is ordered by fencing token, and then by line number. The steps of a workflow write concurrently, so a cursor
 * holds a position for each attempt. It is written as `floor_token.line_token.line`, in base 36.
 */

/** The attempts with a token below `floor` have been read. `positions` holds the next line of the others, by token. */
export interface Cursor {
  readonly floor: number;
  readonly positions: ReadonlyMap<number, number>;
}

const POSITIONS_MAX = 500;
const CURSOR = /^[0-9a-z]{1,11}(_[0-9a-z]{1,11}\.[0-9a-z]{1,11})*$/;
export const FIRST_CURSOR = '0';

export function isCursor(text: string): boolean {
  return text.length <= LOG_LIMITS.cursorLength && CURSOR.test(text);
}

export function parseCursor(text: string): Cursor {
  const [[floor = 0] = [], ...positions] = text.split('_').map((part) => part.split('.').map((n) => parseInt(n, 36)));
  return { floor, positions: new Map(positions as [number, number][]) };
}

/** Beyond `POSITIONS_MAX` attempts, the oldest ones count as read. */
export function formatCursor({ floor, positions }: Cursor): string {
  const kept = [...positions].sort(([left], [right]) => left - right).slice(-POSITIONS_MAX);
  const parts = [[kept.length < positions.size ? kept[0]![0] : floor], ...kept];
  return parts.map((part) => part.map((n) => n.toString(36)).join('.')).join('_');
}
