import { t } from '../../runtime/schema/schema.js';
import type { FaultPlan } from '../faults/plan.js';
import { BadInputError } from './bad-input.js';
import { parseArtifact } from './artifact.js';
import { FILE_BYTES_MAX, readLimited } from './limited-file.js';
import { fromJson } from './plain-json.js';

// The plan is checked against the cluster when the run starts, because the cluster depends on the seed.
const outline = t.object({
  faults: t.array(t.plain),
  maxDown: t.optional(t.int),
  maxDiskLost: t.optional(t.int),
  processes: t.optional(t.plain),
});

/**
 * Reads a fault plan, `{ "faults": [...] }`, or extracts the plan from an artifact.
 * @throws BadInputError that names the file and the field, and says how to fix the problem.
 */
export function readPlan(file: string): FaultPlan {
  const text = readLimited(file, FILE_BYTES_MAX);
  let data: unknown;
  try {
    data = JSON.parse(text);
  } catch (error) {
    throw new BadInputError(`${file}: not JSON: ${(error as Error).message}`);
  }
  if (typeof data === 'object' && data !== null && 'format' in data) return parseArtifact(text, file).plan;
  const decoded = fromJson(data);
  const fault = 'fault' in decoded ? decoded.fault : outline.check(decoded.value, '$');
  if (fault !== undefined) {
    throw new BadInputError(
      `${file}: ${fault}; a plan is { "faults": [{ name, fault, at: { ms }, target: { kind }, params }] }`,
    );
  }
  return (decoded as unknown as { value: FaultPlan }).value;
}
