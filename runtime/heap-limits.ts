/**
 * Node gives a thread that has reached its heap limit 16 MB more while it terminates. If one garbage collection promotes
 * more than that, the whole process aborts. A collection promotes up to a third of the young generation, which is
 * too large by default.
 */
const YOUNG_GENERATION_MB = 48;

/** The `resourceLimits` of a worker thread that may run out of memory. */
export function heapLimitsOf(heapMb: number): { maxOldGenerationSizeMb: number; maxYoungGenerationSizeMb: number } {
  return { maxOldGenerationSizeMb: heapMb, maxYoungGenerationSizeMb: YOUNG_GENERATION_MB };
}
