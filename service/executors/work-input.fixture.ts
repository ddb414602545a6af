import type { WorkInput } from '../../scheduler/model/index.js';

/** The input of an attempt that runs `executor`. */
export function workOf(executor: WorkInput['executor']): WorkInput {
  const simulate = { minDurationMs: 0, maxDurationMs: 0, exitCode: 0, failFirst: 0, effect: true };
  const ids = { executionId: 'report@5.1', taskId: 'report', attempt: 2, fencingToken: 77 };
  return { ...ids, nominalMs: 5, timeoutMs: 60_000, executor, simulate };
}
