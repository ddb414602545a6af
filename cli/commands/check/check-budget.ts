import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

/**
 * The fraction of the heap that a check may use. With a fuller heap, garbage collection would take longer than the
 * check itself.
 */
const HEAP_SHARE = 0.8;
/** The fraction of the machine's or container's memory that a check may use, including off-heap memory. */
const MACHINE_SHARE = 0.6;

/**
 * Tracks the time and memory that `orrery check` may use for one history file. The time limit (`--budget`) covers
 * reading the file, checking it and explaining a violation.
 */
export class CheckBudget {
  /** The limit that was reached first, if any. */
  endedBy: 'time' | 'memory' | undefined;
  private spentMs = 0;
  private startedMs: number | undefined;
  private readonly bytesMax = MACHINE_SHARE * Math.min(process.constrainedMemory() || Infinity, totalmem());

  constructor(readonly totalMs: number) {}

  get elapsedMs(): number {
    return this.spentMs + (this.startedMs === undefined ? 0 : performance.now() - this.startedMs);
  }

  /** Runs `work` and charges its duration to the budget. Time between calls is not charged. */
  spend<T>(work: () => T): T {
    this.startedMs = performance.now();
    try {
      return work();
    } finally {
      this.spentMs = this.elapsedMs;
      this.startedMs = undefined;
    }
  }

  /** True while time and memory remain. Once it returns false, it always returns false. */
  readonly goesOn = (): boolean => {
    this.endedBy ??= this.elapsedMs >= this.totalMs ? 'time' : this.isMemoryUsedUp() ? 'memory' : undefined;
    return this.endedBy === undefined;
  };

  private isMemoryUsedUp(): boolean {
    const { used_heap_size: heapBytes, heap_size_limit: heapMax, external_memory: externalBytes } = getHeapStatistics();
    return heapBytes > heapMax * HEAP_SHARE || heapBytes + externalBytes > this.bytesMax;
  }
}
