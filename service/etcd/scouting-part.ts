import { setTimeout as sleep } from 'node:timers/promises';
import type { RunningNode } from '../../runtime/node/index.js';
import { KEYS } from '../../scheduler/store/keys.js';
import type { NodePart } from '../node/part.js';
import { readCoordinator } from '../scheduler/read-coordinator.js';
import { LONG_KEYS } from './long-ranges.js';

/** Whoever takes an office begins with the first page of these. */
const WAITING = Object.freeze([KEYS.due, KEYS.queued, KEYS.dueRuns]);
const WHILE_SHORT_MS = 10_000;
/** A look at a long range whose beginning has moved may make etcd count it, so that is seldom risked. */
const WHILE_LONG_MS = 600_000;

/**
 * Looks now and then at the beginning of what waits, so that `LongRanges` knows where that page ends. Otherwise etcd would
 * count a million keys just when this node takes over, and everybody waits for it.
 */
export function scoutingPart(): NodePart {
  const closed = new AbortController();
  return {
    started(node) {
      for (const prefix of WAITING) void scout(node, prefix, closed.signal);
    },
    close: () => Promise.resolve(closed.abort()),
  };
}

async function scout(node: RunningNode, prefix: string, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const [page] = await readCoordinator(node, [{ kind: 'range', prefix, limit: LONG_KEYS, keysOnly: true }]);
    const isLong = page?.kind === 'range' && page.more;
    await sleep(isLong ? WHILE_LONG_MS : WHILE_SHORT_MS, null, { signal, ref: false }).catch(() => undefined);
  }
}
