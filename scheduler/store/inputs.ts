import type { KeyValue, Operation, OperationResult } from '../../protocols/coordinator/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import { t } from '../../runtime/schema/schema.js';
import type { RunRecord } from '../model/run/records.js';
import { bytesOfValue, formOf, inputFormOf, inputOf, ownTypesOf, withInput } from '../model/values/opaque.js';
import type { StoredValue } from '../model/values/value-types.js';
import { inputKey, KEYS } from './keys.js';
import { foundIn, put } from './operations.js';

/*
 * A run's record is rewritten at every change of state. So a large input is detached from the record, and written once
 * under its own key. The key is created and deleted in the same transactions as the run.
 */

/** A smaller input costs less to rewrite than to read separately. A character counts as two bytes. */
export const LARGE_BYTES = 16 * 1024;

export const INPUT_MISSING = "the run's input is no longer in the store";

const storedType = t.object({ value: t.plain, types: t.plain });

/** If the run has a large opaque input, returns the run without it and the operation that stores it. */
export function detachInput(run: RunRecord): { readonly run: RunRecord; readonly write: Operation } | undefined {
  const form = inputFormOf(run.task);
  if (form === undefined || form === 'detached') return undefined;
  const input = inputOf(run.task)!;
  const bytes = bytesOfValue(input);
  if (bytes < LARGE_BYTES) return undefined;
  const isBareText = form === 'json' && typeof input.value === 'string' && ownTypesOf(input.types) === undefined;
  return {
    run: { ...run, task: withInput(run.task, { value: bytes, types: ['detached'] }) },
    write: put(inputKey(run.executionId), isBareText ? input.value : input),
  };
}

/** The size of a run's detached input, or 0 if its record holds the input. */
export function detachedBytesOf({ task: { executor } }: RunRecord): number {
  return executor.kind === 'function' && formOf(executor.inputTypes) === 'detached' ? Number(executor.input) : 0;
}

/** Like `detachedBytesOf` for a finished run's value in the store, but without decoding it. It can overestimate. */
export function detachedBytesIn(record: Plain): number {
  if (typeof record === 'string')
    return record.includes('["detached"]]') ? Number(/,(\d{1,7}),\["detached"]]/.exec(record)?.[1] ?? 0) : 0;
  return (record as Partial<RunRecord> | null)?.task?.executor ? detachedBytesOf(record as RunRecord) : 0;
}

export function readInput(runId: string): Operation {
  return { kind: 'get', key: inputKey(runId) };
}

export function deleteInput(runId: string): Operation {
  return { kind: 'delete', key: inputKey(runId) };
}

/** Deletes a detached input that a debounced submission or `continueAsNew` has replaced with a small one. */
export function deleteReplacedInput(before: RunRecord, after: RunRecord): readonly Operation[] {
  const isReplaced = detachedBytesOf(before) > 0 && detachedBytesOf(after) === 0 && detachInput(after) === undefined;
  return isReplaced ? [deleteInput(before.executionId)] : [];
}

export function inputIn(entry: Pick<KeyValue, 'value'> | undefined): StoredValue | undefined {
  const value = entry?.value;
  if (typeof value === 'string') return { value, types: ['json'] };
  return storedType.check(value, 'input') === undefined ? (value as StoredValue) : undefined;
}

export function inputAmong(results: readonly OperationResult[]): StoredValue | undefined {
  return inputIn(results.map(foundIn).find((entry) => entry?.key.startsWith(KEYS.inputs)));
}

/** Puts a detached input back into its run. A missing input becomes `{ notKept }`. */
export function attachInput(run: RunRecord, input: StoredValue | undefined): RunRecord {
  if (detachedBytesOf(run) === 0) return run;
  return { ...run, task: withInput(run.task, input ?? { value: { notKept: INPUT_MISSING } }) };
}
