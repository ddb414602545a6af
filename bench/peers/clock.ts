/** The system's monotonic clock. Unlike `performance.now()`, it reads the same in all processes. */
export function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
