import type { VirtualTime, VirtualTimer } from '../../../runtime/node/real-time.js';
import type { Process } from '../process.js';

/** A process's clock and timers, for a library that all processes share. */
export function timeOf(process: Process): VirtualTime {
  const timers = process.builtin<typeof globalThis>('timers');
  const cancellable = (timer: object, clear: (timer: never) => void): VirtualTimer =>
    Object.assign(timer, { cancel: () => clear(timer as never) }) as VirtualTimer;
  return {
    monotonicMs: () => process.uptimeUs() / 1000,
    wallMs: () => Math.floor(process.wallUs() / 1000),
    setTimeout: (callback, delayMs) => cancellable(timers.setTimeout(callback, delayMs), timers.clearTimeout),
    setInterval: (callback, delayMs) => cancellable(timers.setInterval(callback, delayMs), timers.clearInterval),
    setImmediate: (callback) => cancellable(timers.setImmediate(callback), timers.clearImmediate),
  };
}
