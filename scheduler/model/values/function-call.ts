import type { WorkExecutor } from '../task.js';
import type { StoredValue } from './value-types.js';

/** The executor that calls the function `name` with this input. */
export function functionCall(name: string, { value: input, types }: StoredValue): WorkExecutor {
  return types === undefined ? { kind: 'function', name, input } : { kind: 'function', name, input, inputTypes: types };
}
