import {
  clearTimeout,
  inVirtualTime,
  nextTurn,
  performance,
  setTimeout,
  type VirtualTime,
} from '../../runtime/node/real-time.js';
import type { Clock } from '../clock.js';

/** The clock of a scheduler: `time`, or else real time. Unlike `WEB_CLOCK`, its timers ignore fake timers. */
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
