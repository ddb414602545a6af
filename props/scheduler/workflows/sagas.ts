import { getOrInsert } from '../../../runtime/collections/lists.js';
import { hasUndo, isUndoId, rootRunIdOf, stepRunId, stepsIn, undoId } from '../../../scheduler/model/index.js';
import { isTerminal, type ExecutionChanged, type TaskDefinition } from '../../../scheduler/index.js';
import type { Lookout, Monitor } from '../../../sim/properties/property.js';
import type { Setup } from '../../../sim/setup.js';
import { collecting, watching } from '../../watching.js';
import { ancestryOf } from './ancestry.js';
import { tasksOf } from '../workloads/workload.js';

/** The observed state of a workflow run and its steps, by run id. */
type Seen = Map<string, { first: number; newest: ExecutionChanged }>;

/**
 * A saga ends with its steps either all completed or all compensated, and compensations run in reverse dependency
 * order. If a step's compensation fails, that step's dependencies are not compensated. A step counts as completed if
 * its side effect was applied, even if the scheduler does not know that.
 */
export function sagasEndWhole(setup: Setup): Monitor {
  const tasks = tasksOf(setup);
  const runs = new Map<string, Seen>();
  const effects = new Set<string>();
  return {
    ...collecting(['execution-changed', 'effect-applied'], (fact) => {
      if (fact.type === 'effect-applied') return void effects.add(fact.executionId);
      const { executionId, taskId, revision } = fact;
      const task = tasks.get(rootRunIdOf(taskId));
      if (task === undefined || !stepsIn(task).some(hasUndo)) return undefined;
      const seen = getOrInsert(runs, rootRunIdOf(executionId), () => new Map());
      const known = seen.get(executionId);
      const newest = known !== undefined && known.newest.revision > revision ? known.newest : fact;
      seen.set(executionId, { first: Math.min(known?.first ?? Infinity, revision), newest });
    }),
    end() {
      for (const [runId, seen] of runs) {
        const run = seen.get(runId)?.newest;
        if (run === undefined || !isTerminal(run.state)) continue;
        const violation = findIncomplete(run, tasks, seen, effects);
        if (violation !== undefined) return `${runId} is ${run.state}, but ${violation}`;
      }
      return undefined;
    },
  };
}

function findIncomplete(
  run: ExecutionChanged,
  tasks: ReadonlyMap<string, TaskDefinition>,
  seen: Seen,
  effects: ReadonlySet<string>,
): string | undefined {
  const { executionId: runId, taskId } = run;
  const nameOf = (id: string): string => id.slice(runId.length + 1).replace(/\+undo$/, '');
  const undos = [...seen].filter(([id]) => isUndoId(id));
  for (const [id, { newest }] of undos) {
    if (run.state === 'SUCCEEDED') return `${nameOf(id)} was compensated`;
    const earlier = dependenciesOf(newest, tasks);
    const endedAt = newest.state === 'SUCCEEDED' ? newest.revision : Infinity;
    const early = undos.find(([other, { first }]) => first <= endedAt && isWithin(other, earlier));
    if (early !== undefined) return `${nameOf(early[0])} was compensated before ${nameOf(id)}, which depends on it`;
  }
  if (run.state === 'SUCCEEDED') return undefined;
  const blocked = undos.flatMap(([, { newest }]) =>
    newest.state === 'SUCCEEDED' ? [] : dependenciesOf(newest, tasks),
  );
  const succeeded = [...seen.keys()].filter((id) => seen.get(id)?.newest.state === 'SUCCEEDED');
  const done = [...succeeded, ...effects].filter(
    (id) => rootRunIdOf(id) === runId && !isUndoId(id) && !isWithin(id, blocked),
  );
  const left = done.find(
    (executionId) =>
      ancestryOf(tasks, { executionId, taskId }).at(-1)?.step.undo !== undefined && !seen.has(undoId(executionId)),
  );
  return left === undefined ? undefined : `${nameOf(left)} took effect but was not compensated`;
}

/** The ids of the steps that a step, or a sub-workflow around it, depends on directly or indirectly. */
function dependenciesOf(fact: ExecutionChanged, tasks: ReadonlyMap<string, TaskDefinition>): readonly string[] {
  return ancestryOf(tasks, fact).flatMap(({ step, siblings, workflowId }) => {
    const names = new Set(step.after);
    for (const name of names) for (const other of siblings.find(({ id }) => id === name)?.after ?? []) names.add(other);
    return [...names].map((name) => stepRunId(workflowId, name));
  });
}

function isWithin(runId: string, stepIds: readonly string[]): boolean {
  return stepIds.some((stepId) => `${runId}+`.startsWith(`${stepId}+`));
}

/** A `sometimes` property that is reached when a compensation succeeds. */
export const sagaUndone = (): Lookout =>
  watching(['execution-changed'], ({ executionId, state }) => isUndoId(executionId) && state === 'SUCCEEDED');
