import { FULL_ID_FORM, isFullTaskId, namespaceOf, qualified } from '../../model/namespaces/names.js';
import { ID_FORM, isTaskId, LIMITS, ROLLOUT_LIMITS } from '../../model/limits.js';
import { validateSize } from './validate-executor.js';
import { validateFields, validateRange } from '../../model/field-spec.js';
import { FIELDS, HASHES } from '../../model/fields.js';
import type { RollBackRule } from '../../model/rollout.js';
import type { Rollout, TaskDefinition, Version } from '../../model/task.js';

/** A rollout up to this size fits next to the largest input, so it does not count towards the input's limit. */
const SMALL_ROLLOUT_BYTES = 16 * 1024;

/**
 * Returns the first error in a task's attributes and rollout as `field: reason`. `validateWork` checks each version's
 * executor.
 */
export function validateRollout(
  { id, attributes, rollout, executor }: Pick<TaskDefinition, 'id' | 'attributes' | 'rollout' | 'executor'>,
  validateWork: (version: Version) => string | undefined,
): string | undefined {
  const attributeError = attributes && validateAttributes('attributes', attributes);
  if (attributeError !== undefined || rollout === undefined) return attributeError;
  if (executor.kind === 'workflow') return 'rollout: is not supported for workflows; give the new version its own id';
  const isSmall = validateSize(rollout, SMALL_ROLLOUT_BYTES) === undefined;
  const sizeError = isSmall ? undefined : validateSize([executor, rollout], LIMITS.inputBytes);
  if (sizeError !== undefined) return `rollout: the list of versions ${sizeError}`;
  for (const [index, version] of rollout.versions.entries()) {
    const problem = validateSelection(version) ?? validateWork(version);
    if (problem !== undefined) return `rollout.versions[${index}].${problem}`;
  }
  const problem = validateNamesAndWeights(rollout, id) ?? validateRollBack(rollout.rollBack);
  return problem && `rollout.${problem}`;
}

function validateNamesAndWeights({ name, stable, versions }: Rollout, taskId: string): string | undefined {
  if (!isFullTaskId(name)) return `name: use ${FULL_ID_FORM}`;
  // One tenant's failures must not roll back another tenant's version.
  const own = qualified(namespaceOf(taskId), name);
  if (own !== name) return `name: is outside the task's namespace; write ${own}`;
  if (!isTaskId(stable)) return `stable: use ${ID_FORM}`;
  if (versions.length === 0 || versions.length > ROLLOUT_LIMITS.versions) {
    return `versions: give a list of 1 to ${ROLLOUT_LIMITS.versions} versions`;
  }
  const names = [stable, ...versions.map((version) => version.name)];
  const twice = names.find((one, index) => names.indexOf(one) < index);
  if (twice !== undefined) return `versions: two versions are named ${twice}; give each a unique name`;
  const sum = versions.reduce((percent, { weight = 0 }) => percent + weight, 0);
  return sum > HASHES
    ? `versions: the weights add up to ${sum} percent; lower the total to ${HASHES} or less`
    : undefined;
}

function validateSelection(version: Version): string | undefined {
  const { name, weight, when, hash } = version;
  if (!isTaskId(name)) return `name: use ${ID_FORM}`;
  if ((weight ?? hash ?? Object.keys(when ?? {})[0]) === undefined) {
    return 'weight: is missing; set "weight", "when" or "hash" to select the runs for this version';
  }
  return validateFields(FIELDS.version, version) ?? validateHash(hash) ?? validateAttributes('when', when);
}

function validateHash(hash: Version['hash']): string | undefined {
  if (hash === undefined) return undefined;
  if (!isTaskId(hash.of)) return `hash.of: must be an attribute name; use ${ID_FORM}`;
  return validateFields(FIELDS.hash, hash, 'hash.') ?? validateRange('hash.to', hash.to, hash.from, HASHES - 1);
}

function validateAttributes(
  field: string,
  attributes: Readonly<Record<string, string | readonly string[]>> = {},
): string | undefined {
  const { attributes: most, attributeLength, values: valuesMost } = ROLLOUT_LIMITS;
  const entries = Object.entries(attributes);
  if (entries.length > most) return `${field}: has ${entries.length} attributes; at most ${most} are allowed`;
  for (const [name, given] of entries) {
    if (!isTaskId(name)) return `${field}: has an invalid attribute name; use ${ID_FORM}`;
    const values = [given].flat();
    if (values.length === 0 || values.length > valuesMost) return `${field}.${name}: give 1 to ${valuesMost} values`;
    if (values.some(({ length }) => length > attributeLength)) {
      return `${field}.${name}: is longer than ${attributeLength} characters`;
    }
  }
  return undefined;
}

function validateRollBack(rule: RollBackRule | null): string | undefined {
  if (rule === null) return undefined;
  const { window, failures, slow } = rule;
  return (
    validateFields(FIELDS.rollBack, rule, 'rollBack.') ??
    validateRange('rollBack.failures', failures, 1, window) ??
    validateRange('rollBack.slow', slow, 1, window)
  );
}
