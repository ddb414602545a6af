import { LIMITS } from '../limits.js';

/**
 * Run ids are derived, never random, so creating the same run twice hits the same key. The separators (`@`, `=`, `~`,
 * `+`) cannot occur in task ids, so different kinds of id never collide.
 */
export function tickRunId(taskId: string, nominalMs: number, generation: number): string {
  return `${taskId}@${nominalMs}.${generation}`;
}

/** The scheduled time of the tick that created a run. Undefined for a submitted run. */
export function tickMsOf(runId: string): number | undefined {
  const [, nominalMs] = /@(\d+)\.\d+$/.exec(runId) ?? [];
  return nominalMs === undefined ? undefined : Number(nominalMs);
}

/** The generation (definition version) of a run's schedule. Undefined for a submitted run or a workflow step. */
export function tickGenerationOf(runId: string): number | undefined {
  const [, generation] = /^[^=~@]+@\d+\.(\d+)$/.exec(runId) ?? [];
  return generation === undefined ? undefined : Number(generation);
}

export function submittedRunId(taskId: string, submissionId: string): string {
  return `${taskId}=${submissionId}`;
}

export function dedupedRunId(taskId: string, dedupeKey: string): string {
  return `${taskId}~${dedupeKey}`;
}

export function taskIdOf(runId: string): string {
  const [taskId = ''] = runId.split(/[=@~]/, 1);
  return taskId;
}

const ON_FAILURE = '.on-failure';

/** The task id of a task's failure notifications. A long id is shortened, so that the result is still valid. */
export function notificationTaskId(taskId: string): string {
  return `${taskId.slice(0, LIMITS.idLength - ON_FAILURE.length)}${ON_FAILURE}`;
}

const UNDO = '+undo';

/** The id of a step's compensation, given the step's task id or run id. */
export function undoId(stepId: string): string {
  return `${stepId}${UNDO}`;
}

export function isUndoId(id: string): boolean {
  return id.endsWith(UNDO);
}

export function stepRunId(runId: string, stepId: string): string {
  return `${runId}+${stepId}`;
}

export function stepTaskId(taskId: string, stepId: string): string {
  return `${taskId}+${stepId}`;
}

/** For a step, the id of its workflow run. Any other id is returned unchanged. */
export function rootRunIdOf(runId: string): string {
  const end = runId.indexOf('+');
  return end < 0 ? runId : runId.slice(0, end);
}

/** The id with which the conductor repeats a submission whose signal was not read. */
export function resubmissionId(hash: string): string {
  return `signal-${hash}`;
}

export function isResubmissionId(submissionId: string): boolean {
  return /^signal-[\da-f]{32}$/.test(submissionId);
}

const DECLARED_PREFIX = 'definition-';

/**
 * Returns the submission id for a task in a definitions file. `hash` is the hash of its definition. The scheduler
 * normally ignores a repeated submission id, but not one with this prefix. So changing a schedule from A to B and back
 * to A takes effect.
 */
export function declaredId(hash: string): string {
  return `${DECLARED_PREFIX}${hash}`;
}

export function isDeclared(submissionId: string): boolean {
  return submissionId.startsWith(DECLARED_PREFIX);
}
