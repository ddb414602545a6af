import { isPlain, type Plain } from '../../../runtime/schema/data.js';
import { plainSizeBytes } from '../../../runtime/schema/plain-value.js';
import type { RunRecord } from '../run/records.js';
import { LIMITS } from '../limits.js';
import type { TaskDefinition, WorkExecutor } from '../task.js';
import {
  hasBytes,
  storedValue,
  typedResult,
  whyNotKept,
  type StoredValue,
  type TypedResult,
  type ValueTypes,
} from './value-types.js';

/*
 * The scheduler never looks inside a function's input or result. So it carries them in an
 * opaque form, which costs nothing to copy, validate and measure. The types of an opaque value are a list: the form,
 * followed by the value's own types if it has any. Ordinary types are never a list.
 *
 *     json       The value is JSON text.
 *     verbatim   The value is unchanged, because it is a string or contains bytes.
 *     detached   The value is a size in bytes, and the input itself is under its own key (`store/inputs.ts`).
 *
 * These types are never sent to clients or remote workers. See `service/control/wire.ts`.
 */

type Form = 'json' | 'verbatim' | 'detached';

/** A smaller value is cheaper to copy than to convert. Sizes are as `plainSizeBytes` counts them. */
const OPAQUE_FROM_BYTES = 256;

export function formOf(types: ValueTypes | undefined): Form | undefined {
  return Array.isArray(types) ? (types[0] as Form) : undefined;
}

export function ownTypesOf(types: ValueTypes | undefined): ValueTypes | undefined {
  return Array.isArray(types) ? (types as readonly Plain[])[1] : types;
}

/** The size that `LIMITS.valueBytes` applies to. */
export function bytesOfValue({ value, types }: StoredValue): number {
  const own = ownTypesOf(types);
  return plainSizeBytes(own === undefined ? value : [value, own]);
}

/** What `opaqueValue` needs to know about a value. The codec finds it out while it encodes the value. */
export type Measure = { readonly bytes: number; readonly hasBytes: boolean };

/** Returns a value's opaque form. A value that is small, too large, `{ notKept }` or invalid stays as it is. */
export function opaqueValue(stored: StoredValue, known?: Measure): StoredValue {
  const { value, types } = stored;
  if (formOf(types) !== undefined) return stored;
  // The depth leaves room for the definition around an input.
  if (known === undefined && !isPlain([value, types ?? null], LIMITS.storedDepth - 1)) return stored;
  const bytes = known?.bytes ?? bytesOfValue(stored);
  if (bytes < OPAQUE_FROM_BYTES || bytes > LIMITS.valueBytes || whyNotKept(value) !== undefined) return stored;
  const own = types === undefined ? [] : [types];
  if (typeof value === 'object' && !(known?.hasBytes ?? hasBytes(value))) {
    const text = { value: JSON.stringify(value), types: ['json', ...own] };
    if (bytesOfValue(text) <= LIMITS.valueBytes) return text;
  }
  return { value, types: ['verbatim', ...own] };
}

/** Reverses `opaqueValue`. Text that does not parse to plain data, as in a hand-written request, stays a string. */
export function expandedValue(stored: StoredValue): StoredValue {
  const { value, types } = stored;
  const form = formOf(types);
  if (form === undefined || form === 'detached') return stored;
  const parsed = form === 'json' ? parsedText(value) : value;
  return isPlain(parsed, LIMITS.storedDepth) ? storedValue(parsed, ownTypesOf(types)) : { value };
}

export function parsedText(text: Plain): Plain {
  try {
    return typeof text === 'string' ? (JSON.parse(text) as Plain) : text;
  } catch {
    return text;
  }
}

type HasExecutor = Pick<TaskDefinition, 'executor'>;

export function inputOf({ executor }: HasExecutor): StoredValue | undefined {
  return executor.kind === 'function' ? storedValue(executor.input, executor.inputTypes) : undefined;
}

export function inputFormOf({ executor }: HasExecutor): Form | undefined {
  return executor.kind === 'function' ? formOf(executor.inputTypes) : undefined;
}

export function withInput<Task extends HasExecutor>(task: Task, input: StoredValue): Task {
  const { executor } = task;
  return executor.kind === 'function' ? { ...task, executor: functionCall(executor.name, input) } : task;
}

export function withOpaqueInput<Task extends HasExecutor>(task: Task): Task {
  const input = inputOf(task);
  const opaque = input && opaqueValue(input);
  return opaque === input ? task : withInput(task, opaque!);
}

export function withExpandedInput<Task extends HasExecutor>(task: Task): Task {
  return inputFormOf(task) === undefined ? task : withInput(task, expandedValue(inputOf(task)!));
}

export function expandedResult({ result, resultTypes }: TypedResult): TypedResult {
  const { value, types } = expandedValue(storedValue(result, resultTypes));
  return typedResult(value, types);
}

/** Expands a run's input and result. A detached input stays detached. */
export function expandedRun(run: RunRecord): RunRecord {
  const task = withExpandedInput(run.task);
  if (formOf(run.resultTypes) === undefined) return task === run.task ? run : { ...run, task };
  const { resultTypes: _form, ...rest } = run;
  return { ...rest, task, ...expandedResult(run) };
}

export function functionCall(name: string, { value: input, types }: StoredValue): WorkExecutor {
  return types === undefined ? { kind: 'function', name, input } : { kind: 'function', name, input, inputTypes: types };
}
