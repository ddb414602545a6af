import type { TaskDefinition, WorkExecutor } from '../task.js';
import { mapExecutors, someExecutor } from '../workflow/sub-workflows.js';
import { namesOnlyBuffers, type StoredValue } from './value-types.js';

/** The executor that calls the function `name` with this input. */
export function functionCall(name: string, { value: input, types }: StoredValue): WorkExecutor {
  return types === undefined ? { kind: 'function', name, input } : { kind: 'function', name, input, inputTypes: types };
}

/** Whether the input of the task, or of any of its steps or versions, contains types such as Date, Map or Buffer. */
export function hasInputTypes(task: TaskDefinition): boolean {
  return someExecutor(task, hasTypes);
}

function hasTypes(executor: WorkExecutor): boolean {
  return executor.kind === 'function' && executor.inputTypes !== undefined;
}

/** Removes the input's type information if Buffer is its only type, so that a cluster below version 12 can store it. */
export function withoutBufferTypes(task: TaskDefinition): TaskDefinition {
  return mapExecutors(task, (executor) =>
    executor.kind === 'function' && namesOnlyBuffers(executor.inputTypes ?? null)
      ? functionCall(executor.name, { value: executor.input })
      : executor,
  );
}
