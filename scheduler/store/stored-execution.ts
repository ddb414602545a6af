import type { KeyValue } from '../../protocols/coordinator/index.js';
import { validateBounds } from '../model/work-bounds.js';
import { lastPartOf } from './keys.js';
import { unpackExecution } from './packed-execution.js';
import { decode, executionType, type Execution, type Stored } from '../model/execution/records.js';
import { expandedRun } from '../model/values/opaque.js';

/** Decodes the run stored under its id, packed or not. Undefined if the entry is something else. */
export function executionIn(entry: KeyValue): Stored<Execution> | undefined {
  const found = opaqueExecutionIn(entry);
  return found && { value: expandedRun(found.value), revision: found.revision };
}

/** Like `executionIn`, but does not parse an opaque input or result. */
export function opaqueExecutionIn(entry: KeyValue): Stored<Execution> | undefined {
  const { key, value } = entry;
  if (typeof value !== 'string') return decode(executionType, entry);
  return decode(executionType, entry, unpackExecution(lastPartOf(key), value)?.execution ?? null);
}

/**
 * Decodes a run that this build can process. A newer build may accept tasks beyond this build's limits. Those runs are
 * left to the newer nodes.
 */
export function decodeExecution(entry: KeyValue): Stored<Execution> | undefined {
  const found = executionIn(entry);
  return found !== undefined && isProcessable(found.value) ? found : undefined;
}

/** Whether a run's record is consistent and its task is within this build's limits. */
export function isProcessable({ task, state, claim, attempt, history }: Execution): boolean {
  const isRunning = state === 'RUNNING';
  const fits = (claim !== null) === isRunning && history.length === attempt - Number(isRunning);
  return fits && validateBounds(task) === undefined;
}
