import { currentProcess, type Replacement } from '../globals.js';
import type { Process } from '../process.js';
import { groupOf, handoverUs } from './thread-group.js';

type Cells = Int32Array | BigInt64Array;

interface Waiter {
  readonly thread: Process;
  /** The first byte of the cell. */
  readonly byte: Uint8Array;
  wake(): void;
}

/** The node handles no network traffic while one of its threads waits, which must not pass for a slow worker. */
const ENDLESS_WAIT_MAX_MS = { main: 60_000, worker: 1000 };

const { wait: hostWait, notify: hostNotify } = Atomics;

class Waiters {
  readonly all = new Set<Waiter>();
}

function waitersOf(thread: Process): Set<Waiter> {
  return groupOf(thread).main.local(Waiters).all;
}

function firstByte(cells: Cells, index = 0): Uint8Array {
  return new Uint8Array(cells.buffer, cells.byteOffset + index * cells.BYTES_PER_ELEMENT, 1);
}

/** Each thread has its own object for a `SharedArrayBuffer`, so only a write shows whether two share their memory. */
function isSameByte(a: Uint8Array, b: Uint8Array): boolean {
  const before = b[0];
  a[0]! ^= 1;
  const isSame = b[0] !== before;
  a[0]! ^= 1;
  return isSame;
}

function wait(cells: Int32Array, index: number, value: number, timeoutMs = Infinity): string {
  if (hostWait(cells, index, value, 0) === 'not-equal') return 'not-equal';
  const thread = currentProcess();
  const waiters = waitersOf(thread);
  const waiter = { thread, byte: firstByte(cells, index), wake: () => undefined };
  const limitMs =
    timeoutMs < Infinity ? timeoutMs : ENDLESS_WAIT_MAX_MS[thread.thread === undefined ? 'main' : 'worker'];
  waiters.add(waiter);
  groupOf(thread).block(thread, Math.max(0, Math.round(limitMs * 1000)), () => !waiters.has(waiter));
  if (!waiters.delete(waiter)) return 'ok';
  if (timeoutMs < Infinity) return 'timed-out';
  return thread.refuse(
    'Atomics.wait() without a timeout',
    `no other thread ended it within ${limitMs / 1000} s, and the node's network stops meanwhile; use Atomics.waitAsync() or messages (in piscina, atomics: 'disabled')`,
  );
}

function waitAsync(cells: Int32Array, index: number, value: number, timeoutMs = Infinity): object {
  const immediate = hostWait(cells, index, value, 0);
  if (immediate === 'not-equal' || timeoutMs <= 0) return { async: false, value: immediate };
  const [thread, cause] = [currentProcess(), 'Atomics.waitAsync'];
  const waiters = waitersOf(thread);
  const result = new Promise((resolve) => {
    const expire = (): unknown => waiters.delete(waiter) && resolve('timed-out');
    const timer = timeoutMs < Infinity ? thread.loop.after(timeoutMs * 1000, cause, expire, 'timers') : undefined;
    const wake = (): void => {
      if (timer !== undefined) thread.loop.cancel(timer);
      thread.loop.after(handoverUs(thread, cause), cause, () => resolve('ok'));
    };
    const waiter = { thread, byte: firstByte(cells, index), wake };
    timer?.setRef(false);
    waiters.add(waiter);
  });
  return { async: true, value: result };
}

function notify(cells: Int32Array, index: number, count = Infinity): number {
  hostNotify(cells, index, 0);
  const [waiters, byte] = [waitersOf(currentProcess()), firstByte(cells, index)];
  const woken = [...waiters]
    .filter((each) => each.thread.isAlive && isSameByte(byte, each.byte))
    .slice(0, Math.max(0, count));
  for (const waiter of woken) {
    waiters.delete(waiter);
    waiter.wake();
  }
  return woken.length;
}

/** The real functions are called only to validate the arguments. */
export const ATOMICS: readonly Replacement[] = Object.entries({ wait, waitAsync, notify }).map(([name, value]) => [
  Atomics,
  name,
  value,
]);
