import { totalmem } from 'node:os';
import v8 from 'node:v8';
import { isMainThread, type ResourceLimits } from 'node:worker_threads';

const MEBIBYTE = 1024 * 1024;

/**
 * Node gives a thread that has reached its heap limit 16 MB more while it terminates. If one garbage collection promotes
 * more than that, the whole process aborts. A collection promotes up to a third of the young generation, which is
 * too large by default.
 */
const YOUNG_GENERATION_MB = 48;

/** The flags that set the size of every heap in the process. V8 lets them override a thread's `resourceLimits`. */
const HEAP_FLAG = /--(max[-_](?:old[-_]space|semi[-_]space|heap)[-_]size(?:[-_]percentage)?)[= ]([\d.]+)/g;
const OLD_SPACE = 'max-old-space-size';
const OLD_SPACE_PERCENTAGE = `${OLD_SPACE}-percentage`;

/** The number of `ThreadHeapLimit`s that have not been released. */
let holders = 0;

/**
 * The heap limit of threads that may run out of memory. It holds even if Node was started with a heap flag, such as
 * `--max-old-space-size`. V8 reads those flags only when it creates a heap, so they are turned off until `release`.
 * Existing heaps keep their sizes. Another thread that starts meanwhile gets Node's default size.
 */
export class ThreadHeapLimit {
  readonly resourceLimits: ResourceLimits;
  #isHeld = true;

  constructor(heapMb: number) {
    this.resourceLimits = { maxOldGenerationSizeMb: heapMb, maxYoungGenerationSizeMb: YOUNG_GENERATION_MB };
    if (holders++ === 0) for (const name of heapFlags().keys()) v8.setFlagsFromString(`--${name}=0`);
  }

  /** Call it once the threads are online. A thread creates its heap some time after `new Worker` has returned. */
  readonly release = (): void => {
    if (this.#isHeld && --holders === 0)
      for (const [name, megabytes] of heapFlags()) v8.setFlagsFromString(`--${name}=${megabytes}`);
    this.#isHeld = false;
  };
}

/** The size of this thread's old generation, which holds all lasting data. */
export function heapLimitBytes(): number {
  // V8's reported limit includes the young generation.
  const reportedBytes = v8.getHeapStatistics().heap_size_limit - YOUNG_GENERATION_MB * MEBIBYTE;
  const flagMb = heapFlags().get(OLD_SPACE) ?? 0;
  return flagMb > 0 && (flagMb * MEBIBYTE < reportedBytes || isMainThread) ? flagMb * MEBIBYTE : reportedBytes;
}

/** The heap flags that Node passed to V8, with their values in MB. */
function heapFlags(): ReadonlyMap<string, number> {
  const given = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' ').matchAll(HEAP_FLAG);
  const flags = new Map(given.map(([, name = '', value]) => [name.replaceAll('_', '-'), Number(value)]));
  const percentage = flags.get(OLD_SPACE_PERCENTAGE);
  if (percentage === undefined) return flags;
  flags.delete(OLD_SPACE_PERCENTAGE);
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Infinity);
  return flags.set(OLD_SPACE, Math.floor((memoryBytes * percentage) / 100 / MEBIBYTE));
}
