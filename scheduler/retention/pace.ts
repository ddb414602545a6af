/*
 * Tasks wait while a page is looked at, some 7 µs for each record. So pages are short where the node and its store have
 * time, and long where everything waits anyway: there short ones would not keep up with what ends.
 */

const PAUSE_MS_MIN = 5;
/** No more records than these are looked at in a millisecond. */
const READ_PER_MS = 32;
/** So many take about half a millisecond. */
const READ_PER_LATE_MS = 64;

/** After a page of so many records, so that looking takes little from those who work. */
export function pauseAfterMs(records: number): number {
  return Math.max(PAUSE_MS_MIN, records / READ_PER_MS);
}

/** Most records of the page after one that was waited for so long. */
export function longestPage(lateMs: number): number {
  return Math.max(PAUSE_MS_MIN * READ_PER_MS, Math.floor(lateMs * READ_PER_LATE_MS));
}
