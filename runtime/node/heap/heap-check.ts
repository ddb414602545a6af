import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import v8 from 'node:v8';
import vm from 'node:vm';
import { heapLimitBytes } from './heap-limits.js';

/*
 * Recovery decodes the checkpoint and the log into the heap, and V8 aborts a process whose heap is full. The files'
 * sizes cannot predict that, because much of a log is garbage. So the heap is measured while they are loaded.
 */

const MEBIBYTE = 1024 * 1024;
const COLLECT_FROM_SHARE = 0.85;
/** The node needs the rest of the heap to run. */
const LIVE_SHARE_MAX = 0.8;
/** Decoded records take up to about this many times their size on disk. */
const HEAP_PER_LOG = 3;

/** Returns an error message if the heap is too full to load more of the log in `directory`. */
export function checkHeap(directory: string): string | undefined {
  const limitBytes = heapLimitBytes();
  const usedShare = (): number => v8.getHeapStatistics().used_heap_size / limitBytes;
  if (usedShare() < COLLECT_FROM_SHARE) return undefined;
  v8.setFlagsFromString('--expose-gc');
  (vm.runInNewContext('gc') as () => void)();
  if (usedShare() < LIVE_SHARE_MAX) return undefined;
  const logs = readdirSync(directory).filter((name) => name.endsWith('.log'));
  const logBytes = logs.reduce((sum, name) => sum + statSync(join(directory, name)).size, 0);
  const neededMegabytes = 64 * Math.ceil((limitBytes + HEAP_PER_LOG * logBytes) / MEBIBYTE / 64);
  return (
    `the data does not fit in a heap of ${Math.round(limitBytes / MEBIBYTE)} MB, and needs up to ${neededMegabytes} MB. ` +
    `Nothing has been changed. Start Node with --max-old-space-size=${neededMegabytes}.`
  );
}
