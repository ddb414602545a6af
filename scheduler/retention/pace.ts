/*
 * Processing a page blocks the event loop for about 7 µs per record, so pages are small while the node and its store
 * are idle. On a busy node pages are large, because small pages could not keep up with the rate at which runs finish.
 */

const PAUSE_MS_MIN = 5;
/** Maximum scan rate, in records per millisecond. */
const READ_PER_MS = 32;
/**
 * The page size grows with the wait for the previous page. Each millisecond of waiting allows this many records (about
 * 0.5 ms of work).
 */
const READ_PER_LATE_MS = 64;

/** Returns the pause after a page, which limits the CPU time that the scan takes from tasks. */
export function pauseAfterMs(records: number): number {
  return Math.max(PAUSE_MS_MIN, records / READ_PER_MS);
}

/** Returns the maximum size of the next page. `lateMs`, the wait for the last page, indicates how busy the node is. */
export function longestPage(lateMs: number): number {
  return Math.max(PAUSE_MS_MIN * READ_PER_MS, Math.floor(lateMs * READ_PER_LATE_MS));
}
