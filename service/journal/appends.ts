import { DURABLE_LIMITS } from '../../scheduler/durable/index.js';
import { jsonLength } from '../../scheduler/model/index.js';
import type { JournalRecord } from './records.js';

/** Splits records into lists that each fit into one append. */
export function inAppends(records: readonly JournalRecord[]): JournalRecord[][] {
  const appends: JournalRecord[][] = [];
  let lengthLeft = 0;
  for (const record of records) {
    const length = jsonLength(record) + 1;
    if (length > lengthLeft) {
      appends.push([]);
      lengthLeft = DURABLE_LIMITS.appendLength - 1;
    }
    appends.at(-1)!.push(record);
    lengthLeft -= length;
  }
  return appends;
}
