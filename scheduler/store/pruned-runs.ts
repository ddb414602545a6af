import type { KeyValue } from '../../protocols/coordinator/index.js';
import { t, type Infer } from '../../runtime/schema/schema.js';
import { decode } from '../model/run/records.js';

/**
 * The highest revision and the latest end time among the finished runs that retention has deleted. An archive whose
 * cursor is behind this record may have missed runs.
 */
const prunedRunsType = t.object({ revision: t.int, endedMs: t.int });
export type PrunedRuns = Infer<typeof prunedRunsType>;

export function prunedRunsIn(entry: KeyValue | undefined): PrunedRuns | undefined {
  return entry && decode(prunedRunsType, entry)?.value;
}
