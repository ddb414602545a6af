// Lets one thread derive a block for all threads of a hunt. Runs are synchronous, so this uses shared memory and not messages.
import { Buffer } from 'node:buffer';
import { threadId } from 'node:worker_threads';
import { abandonSearchMemory, isSearchMemoryAbandoned, mayObserve } from '../world/inputs/searched-run.js';

/** The slots follow the flags that `abandonSearchMemory` and `reserveSearchMemory` set. This size keeps them aligned. */
const FLAG_BYTES = 16;
/** Threads work on neighbouring blocks, so later blocks can reuse a slot. */
const SLOTS = 4;
/** Each slot starts with these three numbers, followed by JSON. */
const [STATE, LENGTH, PROGRESS] = [0, 1, 2];
const HEADER_BYTES = 12;
const [FREE, LOCKED] = [0, 1];
const WAIT_MS = 50;
/** After a minute without progress, the holder of a lock probably hangs. */
const WAITS_MAX = 1_200;

interface Derivation<T> {
  readonly derive: (onProgress?: () => void) => T;
  readonly onWait: (durationMs: number) => void;
}

/** Returns the value that a thread has stored for this block, or else derives it while the other threads wait. */
export function deriveOnce<T>(memory: SharedArrayBuffer, block: number, derivation: Derivation<T>): T {
  const { derive, onWait } = derivation;
  const slotBytes = (memory.byteLength - FLAG_BYTES) / SLOTS;
  const offset = FLAG_BYTES + (Math.abs(block) % SLOTS) * slotBytes;
  const header = new Int32Array(memory, offset, 3);
  const body = Buffer.from(memory, offset + HEADER_BYTES, slotBytes - HEADER_BYTES);
  while (lock(memory, header, onWait)) {
    try {
      const [stored = -Infinity, known] = JSON.parse(body.toString('utf8', 0, header[LENGTH]) || '[]') as [number?, T?];
      if (stored === block && known !== undefined) return known;
      if (stored !== block && mayObserve(memory, threadId)) {
        const value = derive(() => Atomics.add(header, PROGRESS, 1));
        const json = JSON.stringify([block, value]);
        header[LENGTH] = body.write(Buffer.byteLength(json) <= body.length ? json : `[${block}]`);
        return value;
      }
      if (stored >= block || isSearchMemoryAbandoned(memory)) break;
    } finally {
      Atomics.store(header, STATE, FREE);
      Atomics.notify(header, STATE);
    }
    // The observing thread has not reached this block yet.
    Atomics.wait(header, PROGRESS, header[PROGRESS]!, WAIT_MS);
    onWait(WAIT_MS);
  }
  return derive();
}

function lock(memory: SharedArrayBuffer, header: Int32Array, onWait: (durationMs: number) => void): boolean {
  let seen = 0;
  for (let waits = 0; waits < WAITS_MAX; waits++) {
    if (Atomics.compareExchange(header, STATE, FREE, LOCKED) === FREE) return true;
    if (isSearchMemoryAbandoned(memory)) return false;
    Atomics.wait(header, STATE, LOCKED, WAIT_MS);
    onWait(WAIT_MS);
    const progress = Atomics.load(header, PROGRESS);
    if (progress !== seen) [seen, waits] = [progress, 0];
  }
  abandonSearchMemory(memory);
  return false;
}
