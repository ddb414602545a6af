import { stepsIn } from '../../scheduler/definitions/sub-workflows.js';
import { isTerminal, type Execution } from '../../scheduler/index.js';
import { notBegun, type StepRun } from '../../scheduler/workflows/steps.js';
import { mapBranches } from '../../scheduler/workflows/tree.js';

/** With a run that was ended from outside its steps were cancelled, also those that it never heard of again. */
export function stepsOf({ executionId, task, state, steps }: Execution): readonly StepRun[] {
  const known = steps ?? stepsIn(task).map(({ id }) => notBegun(id));
  if (!isTerminal(state)) return known;
  return mapBranches(executionId, known, (step) => {
    if (step.state === 'RUNNING') return { ...step, state: 'CANCELLED', reason: 'its run has ended' };
    return step.state === 'PENDING' ? { ...step, state: 'UNREACHED', reason: 'its run has ended' } : step;
  });
}
