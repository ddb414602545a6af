/*
 * These functions return their argument. They mark the limits that only affect speed, as in `PAGE = tunableCount(200)`.
 * The scenarios of props/product replace this module with one that shrinks the limits, so that a few runs fill several
 * pages.
 */

/** A number of items in a page or batch. The code must work with any value from 2 up. */
export function tunableCount(count: number): number {
  return count;
}

/** A timeout. The code must stay correct if it is much shorter. */
export function tunableMs(ms: number): number {
  return ms;
}
