// The entry point of `cause/`. That folder is pure, so this file runs its experiments and keeps them within a time budget.
import { isMainThread } from 'node:worker_threads';
import type { Cause } from './access/cause.js';
import type { ExecuteRun } from '../explanation/what-if/no-return.js';
import { hasService } from '../faults/aiming/process-plan.js';
import { lateReply } from '../faults/kinds/database.js';
import { isInputError } from '../loading/input-error.js';
import type { RunCase, TargetViolation } from '../minimise/run-case.js';
import { PlacedRun } from '../placement/placed-run.js';
import { runWithin, timeoutWithinBudgetMs } from '../placement/run-within.js';
import { fromEventLoop } from '../process/microtasks.js';
import type { Scenario } from '../scenario.js';
import { databaseOf } from '../process-nodes.js';

/** The timeout for repeating the failing run, which is needed even when the time budget is spent. */
export const HANG_MS = 600_000;

interface CauseOptions {
  /** No experiment starts after this much wall-clock time. Default 300,000. */
  readonly budgetMs?: number | undefined;
  readonly maxSteps?: number | undefined;
  /** Called before each run, with its number. */
  readonly onRun?: (run: number) => void;
}

/**
 * Finds out why a run failed, by repeating it. Without a database or a late reply, it returns only a proven race. If this
 * machine has no database server, no experiment can run, and the result has only the facts of the recorded run.
 */
export async function causeOfFailure(
  scenario: Scenario,
  runCase: RunCase,
  target: TargetViolation,
  { budgetMs = 300_000, maxSteps, onRun }: CauseOptions = {},
): Promise<Cause | undefined> {
  const hasDatabase = runCase.setup.nodes.some((node) => databaseOf(scenario, node));
  const hasLateReply = runCase.plan.faults.some(({ fault }) => fault === lateReply.name);
  if (!hasDatabase && !hasLateReply && !hasService(scenario, runCase.setup)) return undefined;
  const { findCause } = await import('./cause/find-cause.js');
  const placed = PlacedRun.inline(scenario, false);
  const untilMs = performance.now() + budgetMs;
  let runs = 0;
  // Returns undefined for a run that cannot start or finish. `findCause` then stops its experiments.
  const execute: ExecuteRun = (spec, options) => {
    const leftMs = Math.min(HANG_MS, untilMs - performance.now());
    const timeoutMs = runs === 0 ? HANG_MS : timeoutWithinBudgetMs(spec, leftMs);
    if (timeoutMs <= 0) return undefined;
    runs++;
    onRun?.(runs);
    try {
      const outcome = runWithin(placed, spec, { maxSteps, ...options }, timeoutMs, { abortsOnSigint: isMainThread });
      return typeof outcome === 'object' ? outcome.ended.result : undefined;
    } catch (error) {
      // For example, this machine has no database server.
      if (isInputError(error)) return undefined;
      throw error;
    }
  };
  return fromEventLoop(() => findCause(scenario, runCase, target, execute));
}
