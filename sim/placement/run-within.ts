import { hrtime } from 'node:process';
import type { RunSpec } from '../scenario.js';
import type { GuardedResult, PlacedOptions, PlacedRun } from './placed-run.js';
import { abandonProcesses, abortReason, marginMs, withAbortableProcesses } from '../process/host/thread-control.js';
import { callWithTimeout, type Within } from '../process/host/timeout.js';

/** Aborting a run discards its database servers and can interrupt the loading of a library, so a budget waits this long. */
const PROCESS_GRACE_MS = 60_000;
/** How long the callbacks that an aborted process has queued may run. */
const QUEUED_CALLBACKS_MS = 200;
/** Captured early, because a run replaces the clocks. */
const nowNs = hrtime.bigint.bind(hrtime);

/** The timeout for a run that starts when `leftMs` of a time budget remain. */
export function timeoutWithinBudgetMs({ plan }: RunSpec, leftMs: number): number {
  return leftMs > 0 && plan?.processes !== undefined ? leftMs + PROCESS_GRACE_MS : leftMs;
}

interface AbortOptions {
  readonly abortsOnSigint?: boolean;
  /** Called if a process was running when the work was aborted, with the last of the user's lines that it ran. */
  readonly onAbortedProcess?: (place: string) => void;
}

/** Executes a run in this thread with a timeout. See `within`. */
export function runWithin(
  placed: PlacedRun,
  spec: RunSpec,
  options: PlacedOptions,
  timeoutMs: number,
  { abortsOnSigint = false, onAbortedProcess }: AbortOptions = {},
): Within<GuardedResult> {
  return within(() => placed.runHere(spec, options), timeoutMs, abortsOnSigint, onAbortedProcess);
}

/**
 * Runs synchronous code that might never return, and aborts it after `timeoutMs`.
 * @param abortsOnSigint Also abort on Ctrl-C. An ordinary signal listener could not run during an endless loop.
 */
export function within<T>(
  work: () => T,
  timeoutMs: number,
  abortsOnSigint: boolean,
  onAbortedProcess?: AbortOptions['onAbortedProcess'],
): Within<T> {
  const startNs = nowNs();
  const leftMs = (): number => timeoutMs - Number(nowNs() - startNs) / 1e6;
  return withAbortableProcesses({ leftMs, abortsOnSigint }, () => {
    const result = callWithTimeout(work, timeoutMs + marginMs(0), abortsOnSigint);
    const outcome = typeof result === 'object' ? (abortReason() ?? result) : result;
    const place = typeof outcome === 'object' ? undefined : abandonProcesses(completes);
    if (place !== undefined) onAbortedProcess?.(place);
    return outcome;
  });
}

function completes(work: () => void): boolean {
  try {
    return callWithTimeout(work, QUEUED_CALLBACKS_MS, false) !== 'hang';
  } catch {
    return false;
  }
}
