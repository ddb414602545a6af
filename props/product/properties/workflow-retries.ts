// Says which steps of a failed workflow refuse its retry (docs/scheduler/workflows.md).
import type { WorkflowStep } from '../application/application.js';
import { undoOf } from '../application/path.js';
import type { Call, History } from './history.js';

export type RefusedRetry = Pick<Call, 'path' | 'atMs' | 'value'>;

/** These kinds report no work, so the history cannot show that one has not finished. */
const WITHOUT_WORK: readonly WorkflowStep['kind'][] = ['skipped', 'each-nested', 'planned'];

/** Finds a step by its name in a refusal, which may name an element, as `s1+2` does. */
function stepOf(history: History, run: string, name: string): WorkflowStep | undefined {
  return history.taskOf(run).steps?.find(({ id }) => id === name.split('+')[0]);
}

/** Whether the step, or one that it depends on, has not succeeded or was compensated. */
function runsAgain(history: History, retry: RefusedRetry, name: string): boolean {
  const step = stepOf(history, retry.path, name);
  if (step === undefined) return false;
  const own = `${retry.path}/${step.id}`;
  const attempts = history.attempts.filter(({ atMs }) => atMs < retry.atMs);
  const last = attempts.findLast(({ path }) => path === own || path.startsWith(`${own}.`));
  if (last?.outcome !== 'returned' && !WITHOUT_WORK.includes(step.kind)) return true;
  return attempts.some(({ path }) => path === undoOf(own)) || runsAgain(history, retry, step.after);
}

export function followsRepeatedStep(history: History, retry: RefusedRetry, name: string): boolean {
  const step = stepOf(history, retry.path, name);
  return step !== undefined && runsAgain(history, retry, step.after);
}

export function needsNewKey(history: History, retry: RefusedRetry, name: string): boolean {
  const kind = stepOf(history, retry.path, name)?.kind;
  return (kind === 'always' || kind === 'on-failure') && runsAgain(history, retry, name);
}
