import type { WorkPort, WorkResult } from '../../ports.js';
import { copyPlain } from '../../schema/data.js';
import type { NodeEvent, StartOptions, WorkHost } from '../node-options.js';
import { setImmediate } from '../real-time.js';
import { functionExecutor } from './functions.js';
import { checkedResult, noWork } from './results.js';

/** The node whose actors request the work. */
interface WorkingNode extends WorkHost {
  readonly signal: AbortSignal;
  /** Calls back once all earlier observations are in the journal. */
  afterJournal(callback: () => void): void;
  event(event: NodeEvent): void;
}

/**
 * Wraps the executor of `startWork` operations. If the executor throws, only that operation fails, and the node keeps
 * running.
 */
export function workPort(options: StartOptions, node: WorkingNode): WorkPort {
  const done = (workId: number, result: WorkResult): void => {
    const checked = checkedResult(result);
    node.done(workId, options.isolation === 'share' ? checked : copyPlain(checked));
  };
  const work =
    typeof options.work === 'object' && options.work !== null
      ? functionExecutor(options.work, done, node.signal)
      : (options.work?.({ done, lamport: () => node.lamport() }) ?? noWork(done));
  const cancelled = new Set<number>();
  const start: WorkPort['start'] = (workId, kind, input) => {
    try {
      work.start(workId, kind, input);
    } catch (error) {
      const reason = `the work could not be started: ${String(error)}`;
      setImmediate(done, workId, { ok: false, error: reason, mayHaveHappened: true });
    }
  };
  const end = (how: 'cancel' | 'abort', workId: number): void => {
    try {
      work[how]?.(workId);
    } catch (error) {
      node.event({ type: 'work-not-cancelled', workId, error });
    }
  };
  return {
    start: (workId, kind, input) =>
      node.afterJournal(() => {
        if (!cancelled.delete(workId)) start(workId, kind, input);
      }),
    cancel: (workId) => {
      cancelled.add(workId);
      node.afterJournal(() => {
        if (cancelled.delete(workId)) end('cancel', workId);
      });
    },
    abort: (workId) => node.afterJournal(() => end('abort', workId)),
  };
}
