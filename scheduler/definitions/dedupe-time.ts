import type { Field, FieldReader } from './field-reader.js';
import { LIMITS } from './limits.js';
import { findRangeFault } from './range-fault.js';
import type { TaskDefinition } from './task.js';

const RANGE = Object.freeze({ min: 1, max: LIMITS.delayMs });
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
): Pick<TaskDefinition, 'dedupeForMs'> {
  const field = fields.get('dedupeFor');
  if (field === undefined) return {};
  const key = fields.get('dedupeKey')?.node;
  if (key === undefined || (key.kind === 'scalar' && key.value === ''))
    reader.fault(field.node.at, field.path, NEEDS_KEY);
  return { dedupeForMs: reader.durationMs(field, RANGE.min, RANGE) };
}
