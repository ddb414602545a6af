import { isTerminal, type Execution } from '../../scheduler/index.js';
import { notBegun } from '../../scheduler/workflows/progress.js';
import type { StepRun } from '../../scheduler/workflows/steps.js';

/** With a run that was ended from outside its steps were cancelled, also those that it never heard of again. */
export function stepsOf({ task, state, steps }: Execution): readonly StepRun[] {
  const definitions = task.executor.kind === 'workflow' ? task.executor.steps : [];
  const known = steps ?? definitions.map(({ id }) => notBegun(id));
  if (!isTerminal(state)) return known;
  return known.map((step) => {
    if (step.state === 'RUNNING') return { ...step, state: 'CANCELLED', reason: 'its run has ended' };
    return step.state === 'PENDING' ? { ...step, state: 'UNREACHED', reason: 'its run has ended' } : step;
  });
}
