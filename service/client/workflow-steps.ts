import {
  isTerminal,
  mapBranches,
  notStarted,
  stepsIn,
  type RunRecord,
  type StepRun,
} from '../../scheduler/model/index.js';

/**
 * The steps of a workflow run, for display. In a finished run, `RUNNING` is shown as `CANCELLED`, and `PENDING` as
 * `UNREACHED`.
 */
export function stepsOf({ executionId, task, state, steps }: RunRecord): readonly StepRun[] {
  const known = steps ?? stepsIn(task).map(({ id }) => notStarted(id));
  if (!isTerminal(state)) return known;
  return mapBranches(executionId, known, (step) => {
    if (step.state === 'RUNNING') return { ...step, state: 'CANCELLED', reason: 'its run has ended' };
    return step.state === 'PENDING' ? { ...step, state: 'UNREACHED', reason: 'its run has ended' } : step;
  });
}
