import { DEFAULT_RETRY, DEFAULT_SIMULATE } from '../model/task.js';
import { DEFAULT_LEASE_MS, DEFAULT_TIMEOUT_MS } from '../model/fields.js';
import { dedupedExecutionId, runIdOf, submittedExecutionId, taskIdOf } from '../model/execution/ids.js';
import type { Execution } from '../model/execution/records.js';

/**
 * When retention deletes a run's history, it can leave a dedupe marker so that a repeated submission is still
 * recognised. The marker is a run record under the same key, and keeps only the final state.
 */

/** Nodes of release 0.1.0 delete a record this long after its run has ended. */
const OLD_BUILDS_KEEP_MS = 86_400_000;

/** The prefix of submission ids that are derived from a definition. The same id is submitted again at every restart. */
const DEFINITION = 'definition-';

/**
 * True if the same submission can arrive again after the run's history is deleted. The ids of ticks, steps and
 * one-off requests never repeat.
 */
export function isToBeRemembered(executionId: string): boolean {
  // Retention asks this for every run, and most have neither kind of id.
  const mayBe = executionId.includes('~') || executionId.includes(DEFINITION);
  if (!mayBe || runIdOf(executionId) !== executionId) return false;
  const id = taskIdOf(executionId);
  return (
    executionId.startsWith(dedupedExecutionId(id, '')) || executionId.startsWith(submittedExecutionId(id, DEFINITION))
  );
}

/**
 * Builds the stub that replaces a deleted run, so that a repeated submission is still recognised. Nodes delete a stub
 * one day after its `finishedMs`, so that field is shifted to make the stub last `keepMs`.
 */
export function rememberedKey({ executionId, task, state, finishedMs }: Execution, keepMs: number): Execution {
  return {
    executionId,
    task: {
      id: task.id,
      description: '',
      schedule: { kind: 'now' },
      executor: { kind: 'function', name: '', input: null },
      retry: DEFAULT_RETRY,
      timeoutMs: DEFAULT_TIMEOUT_MS,
      leaseMs: DEFAULT_LEASE_MS,
      dedupeKey: '',
      simulate: DEFAULT_SIMULATE,
    },
    generation: 0,
    nominalMs: 0,
    state,
    createdMs: 0,
    notBeforeMs: 0,
    attempt: 0,
    claim: null,
    history: [],
    result: null,
    finishedMs: finishedMs + keepMs - OLD_BUILDS_KEEP_MS,
  };
}

export function isRememberedKey({ createdMs }: Execution): boolean {
  return createdMs === 0;
}

export function forgottenMs({ finishedMs }: Execution): number {
  return finishedMs + OLD_BUILDS_KEEP_MS;
}
