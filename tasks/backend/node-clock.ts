import {
  clearTimeout,
  inVirtualTime,
  nextTurn,
  performance,
  setTimeout,
  type VirtualTime,
} from '../../runtime/node/real-time.js';
import type { Clock } from '../clock.js';

/**
 * Returns a scheduler's clock: the virtual `time` if it is given, or else real time. Unlike `WEB_CLOCK`, it ignores a
 * test runner's fake timers.
 */
export function nodeClock(time?: VirtualTime): Clock {
  return {
    wallMs: () => time?.wallMs() ?? Date.now(),
    monotonicMs: () => time?.monotonicMs() ?? performance.now(),
    nextTurn: () => inVirtualTime(time, nextTurn),
    after(delayMs, callback) {
      const timer = inVirtualTime(time, () => setTimeout(callback, delayMs));
      return () => clearTimeout(timer);
    },
  };
}
