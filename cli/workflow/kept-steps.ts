import { plainEqual } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/data.js';
import { stepsIn } from '../../scheduler/definitions/sub-workflows.js';
import type { Step } from '../../scheduler/definitions/task.js';
import type { Execution, TaskDefinition } from '../../scheduler/index.js';
import { stepsToRetry } from '../../scheduler/workflows/retrying.js';
import type { StepRun } from '../../scheduler/workflows/steps.js';

/** The steps whose work a mended definition changes in vain: a retry of that run keeps their results. As `step+inner`. */
export function keptThoughMended({ task, steps = [] }: Execution, mended: TaskDefinition): readonly string[] {
  return [...new Set(among(stepsToRetry(mended, steps, task), stepsIn(mended), stepsIn(task)))];
}

function among(steps: readonly StepRun[], mended: readonly Step[], earlier: readonly Step[]): readonly string[] {
  return steps.flatMap((step) => {
    const name = step.planned?.use ?? step.id;
    const [now, was] = [mended, earlier].map((definitions) => definitions.find(({ id }) => id === name));
    if (now === undefined || was === undefined) return [];
    if (step.state === 'SUCCEEDED') return plainEqual(workOf(now), workOf(was)) ? [] : [name];
    const inner = [step, ...(step.elements ?? [])].flatMap((branch) => branch.steps ?? []);
    return among(inner, stepsIn(now), stepsIn(was)).map((id) => `${name}+${id}`);
  });
}

/** Other fields, such as `retry`, make no difference to what has succeeded. */
function workOf(step: Step): Plain {
  const { executor, forEach } = step;
  const work = executor.kind === 'workflow' ? stepsIn(step).map((inner) => [inner.id, workOf(inner)]) : executor;
  return [work, forEach?.step ?? '', forEach?.path ?? '', forEach?.list ?? []];
}
