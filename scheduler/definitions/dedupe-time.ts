import type { Field, FieldReader } from './field-reader.js';
import { LIMITS } from './limits.js';
import { findRangeFault } from './range-fault.js';
import type { TaskDefinition } from './task.js';

const RANGE = Object.freeze({ min: 1, max: LIMITS.delayMs });
const NOT_FOR_TICKS =
  'holds back submissions, not the ticks of a schedule; space those by a limit with "starts" and "per"';
const NEEDS_KEY = 'is the time to live of a dedupe key; give "dedupeKey" too';

export function findDedupeTimeFault({ dedupeForMs, dedupeKey }: TaskDefinition): string | undefined {
  if (dedupeForMs === undefined) return undefined;
  return dedupeKey === ''
    ? `dedupeForMs: ${NEEDS_KEY}`
    : findRangeFault('dedupeForMs', dedupeForMs, RANGE.min, RANGE.max);
}

/** Reads `dedupeFor` among the fields of a task. */
export function readDedupeTime(
  reader: FieldReader,
  fields: ReadonlyMap<string, Field>,
  schedule: TaskDefinition['schedule'],
): Pick<TaskDefinition, 'dedupeForMs'> {
  const field = fields.get('dedupeFor');
  if (field === undefined) return {};
  if (schedule.kind === 'cron') reader.fault(field.node.at, field.path, NOT_FOR_TICKS);
  const key = fields.get('dedupeKey')?.node;
  if (key === undefined || (key.kind === 'scalar' && key.value === ''))
    reader.fault(field.node.at, field.path, NEEDS_KEY);
  return { dedupeForMs: reader.durationMs(field, RANGE.min, RANGE) };
}
