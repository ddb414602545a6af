import { z } from 'zod';
import type { WatchEvent } from '../../../protocols/coordinator/index.js';
import { decodePlaced, runIn, isPlace, KEYS, lastPartOf } from '../../../scheduler/store/index.js';
import { isRememberedKey, type RunRecord } from '../../../scheduler/model/index.js';
import { taskRowResponse } from '../api/response-schemas.js';
import { taskRow } from '../api/rows.js';

export const changeSchema = z.strictObject({
  type: z.enum(['ready', 'execution', 'schedule', 'status', 'heartbeat', 'ended']),
  task: z.string().exactOptional().describe('The task whose run or schedule has changed.'),
  execution: taskRowResponse.exactOptional(),
  reason: z.string().exactOptional().describe('Why the stream ended.'),
});
export type Change = z.infer<typeof changeSchema>;

/** Converts a store event to a user-visible change. Undefined for the scheduler's internal keys. */
export function changeOf({ kind, entry }: WatchEvent): Change | undefined {
  const { key } = entry;
  if (key.startsWith(KEYS.workers)) return { type: 'status' };
  if (key.startsWith(KEYS.schedules)) return { type: 'schedule', task: lastPartOf(key) };
  const run = kind === 'put' ? runAt(entry) : undefined;
  if (run === undefined || isRememberedKey(run)) return undefined;
  return { type: 'execution', task: run.task.id, execution: taskRow(run) };
}

function runAt(entry: WatchEvent['entry']): RunRecord | undefined {
  if (isPlace(entry.key)) return decodePlaced(entry)?.value.execution;
  // These keys hold either an unfinished run, or just a string that says where the run is stored.
  const isOpen = entry.key.startsWith(KEYS.openRuns) && typeof entry.value !== 'string';
  return isOpen || entry.key.startsWith(KEYS.doneRuns) ? runIn(entry)?.value : undefined;
}
