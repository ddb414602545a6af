import type { KeyValue } from '../../protocols/coordinator/index.js';
import { validateBounds } from '../model/work-bounds.js';
import { lastPartOf } from './keys.js';
import { unpackRun } from './packed-run.js';
import { decode, runRecordType, type RunRecord, type Stored } from '../model/run/records.js';
import { expandedRun } from '../model/values/opaque.js';

/** Decodes the run stored under its id, packed or not. Undefined if the entry is something else. */
export function runIn(entry: KeyValue): Stored<RunRecord> | undefined {
  const found = opaqueRunIn(entry);
  return found && { value: expandedRun(found.value), revision: found.revision };
}

/** Like `runIn`, but does not parse an opaque input or result. */
export function opaqueRunIn(entry: KeyValue): Stored<RunRecord> | undefined {
  const { key, value } = entry;
  if (typeof value !== 'string') return decode(runRecordType, entry);
  return decode(runRecordType, entry, unpackRun(lastPartOf(key), value)?.execution ?? null);
}

/**
 * Decodes a run that this build can process. A newer build may accept tasks beyond this build's limits. Those runs are
 * left to the newer nodes.
 */
export function decodeRun(entry: KeyValue): Stored<RunRecord> | undefined {
  const found = runIn(entry);
  return found !== undefined && isProcessable(found.value) ? found : undefined;
}

/** Whether a run's record is consistent and its task is within this build's limits. */
export function isProcessable({ task, state, claim, attempt, history }: RunRecord): boolean {
  const isRunning = state === 'RUNNING';
  const fits = (claim !== null) === isRunning && history.length === attempt - Number(isRunning);
  return fits && validateBounds(task) === undefined;
}
