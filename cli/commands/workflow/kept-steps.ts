import { plainEqual } from '../../../protocols/store/index.js';
import type { Plain } from '../../../runtime/schema/data.js';
import { stepsIn, type Step, type StepRun, type RunRecord } from '../../../scheduler/model/index.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { stepsToRetry } from '../../../scheduler/workflows/index.js';

/**
 * Retrying a workflow does not rerun the steps that already succeeded. If the user changed such a step in `corrected`,
 * the change has no effect. Returns the names of those steps, so that the CLI can warn about them.
 */
export function keptDespiteChanges({ task, steps = [] }: RunRecord, corrected: TaskDefinition): readonly string[] {
  return [...new Set(among(stepsToRetry(corrected, steps, task), stepsIn(corrected), stepsIn(task)))];
}

function among(steps: readonly StepRun[], corrected: readonly Step[], earlier: readonly Step[]): readonly string[] {
  return steps.flatMap((step) => {
    const name = step.planned?.use ?? step.id;
    const [now, was] = [corrected, earlier].map((definitions) => definitions.find(({ id }) => id === name));
    if (now === undefined || was === undefined || plainEqual(workOf(now), workOf(was))) return [];
    if (step.state === 'SUCCEEDED') return [name];
    const { elements = [] } = step;
    const inner = [step, ...elements].flatMap((branch) => branch.steps ?? []);
    return [
      ...(elements.some(({ state }) => state === 'SUCCEEDED') ? [`the finished parts of ${name}`] : []),
      ...among(inner, stepsIn(now), stepsIn(was)).map((id) => `${id} of ${name}`),
    ];
  });
}

/**
 * Returns the fields that determine a step's result. They are used to compare two versions of the step. Settings such
 * as `retry` are left out, because they no longer matter once the step has succeeded.
 */
function workOf(step: Step): Plain {
  const { executor, forEach, shards, broadcast, if: condition = null } = step;
  const inner = Object.fromEntries(stepsIn(step).map((one) => [one.id, workOf(one)]));
  const list = forEach === undefined ? null : [forEach.step, forEach.path ?? '', forEach.list];
  return [
    executor.kind === 'workflow' ? inner : executor,
    condition,
    list,
    shards?.count ?? null,
    broadcast !== undefined,
  ];
}
