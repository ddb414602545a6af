import { fileNames } from '../model/field-spec.js';
import { FIELDS } from '../model/fields.js';
import { LIMITS, ROLLOUT_LIMITS } from '../model/limits.js';
import { DEFAULT_ROLL_BACK, DEFAULT_STABLE, rollBackRuleOf } from '../model/rollout.js';
import type { Rollout, TaskDefinition, Version } from '../model/task.js';
import { validateRollout } from '../definitions/validate/validate-rollout.js';
import { describe, itemsOf, scalarOf, type Field, type FieldReader, type Fields } from './field-reader.js';
import { readWork } from './read-work.js';

export const ROLLOUT_FIELDS = ['name', 'stable', 'versions', 'rollBack'] as const;
export const VERSION_FIELDS = ['name', 'run', ...fileNames(FIELDS.version), 'when', 'hash', 'simulate'] as const;
export const HASH_FIELDS = ['of', ...fileNames(FIELDS.hash)] as const;

export function readVersioning(
  reader: FieldReader,
  fields: Fields,
  { id, executor }: Pick<TaskDefinition, 'id' | 'executor'>,
): Pick<TaskDefinition, 'attributes' | 'rollout'> {
  const { attributes, rollout } = Object.fromEntries(fields);
  const errorsBefore = reader.errors.length;
  const read = {
    ...(attributes && { attributes: readAttributes(reader, attributes, (value) => readValue(reader, value)) }),
    ...(rollout && { rollout: readRollout(reader, rollout, id) }),
  };
  // After an error, the fallback values would cause further errors.
  if (reader.errors.length > errorsBefore || id === '') return read;
  const error = validateRollout({ ...read, id, executor }, () => undefined);
  if (error !== undefined) reportAtPath(reader, fields, error);
  return read;
}

/** Reports a `field: reason` error at that field, or at its nearest parent if the field is missing. */
function reportAtPath(reader: FieldReader, fields: Fields, error: string): void {
  const path = error.slice(0, error.indexOf(': '));
  const [first = '', ...parts] = path.split(/[.[\]]+/);
  const field = fields.get(first)!;
  const node = parts.reduce((parent, part) => {
    if (parent.kind === 'list') return parent.items[Number(part)] ?? parent;
    return parent.kind === 'map' ? (parent.entries.find(({ key }) => key === part)?.value ?? parent) : parent;
  }, field.node);
  reader.report({ node, path: field.path + path.slice(first.length) }, error.slice(path.length + 2));
}

function readRollout(reader: FieldReader, field: Field, taskId: string): Rollout {
  const fields = reader.map(field, ROLLOUT_FIELDS);
  const versions = reader.required(field, fields, 'versions', 'list the new versions');
  return {
    name: reader.string(fields.get('name'), LIMITS.idLength, taskId),
    stable: reader.string(fields.get('stable'), LIMITS.idLength, DEFAULT_STABLE),
    versions: versions === undefined ? [] : itemsOf(versions).map((version) => readVersion(reader, version)),
    rollBack: readRollBack(reader, fields.get('rollBack')),
  };
}

function readVersion(reader: FieldReader, field: Field): Version {
  const fields = reader.map(field, VERSION_FIELDS);
  const { executor, simulate } = readWork(reader, field, fields);
  const { when, hash } = Object.fromEntries(fields);
  const readValues = (values: Field): string[] => itemsOf(values).map((value) => readValue(reader, value));
  return {
    name: reader.string(reader.required(field, fields, 'name', 'name the version, such as v2'), LIMITS.idLength),
    executor,
    ...(fields.has('simulate') && { simulate }),
    ...reader.scalars(FIELDS.version, fields),
    ...(when && { when: readAttributes(reader, when, readValues) }),
    ...(hash && { hash: readHash(reader, hash) }),
  };
}

function readHash(reader: FieldReader, field: Field): NonNullable<Version['hash']> {
  const fields = reader.map(field, HASH_FIELDS);
  const [of] = ['of', 'to'].map((name) =>
    reader.required(field, fields, name, 'write { of: customer, from: 0, to: 9 }'),
  );
  return { of: reader.string(of, LIMITS.idLength), ...reader.scalars(FIELDS.hash, fields) };
}

function readRollBack(reader: FieldReader, field: Field | undefined): Rollout['rollBack'] {
  if (field === undefined) return DEFAULT_ROLL_BACK;
  if (scalarOf(field) === 'never') return null;
  const fields = reader.map(field, fileNames(FIELDS.rollBack));
  if (fields.has('slow'))
    reader.required(field, fields, 'slowerThan', 'give the duration above which an attempt is slow, such as 2s');
  // Read `window` first, because the defaults of the other fields depend on it.
  const { window: windowRow, ...others } = FIELDS.rollBack;
  const defaults = rollBackRuleOf(reader.scalars({ window: windowRow }, fields));
  return { ...defaults, ...reader.scalars(others, fields, defaults) };
}

function readAttributes<T>(reader: FieldReader, field: Field, read: (value: Field) => T): Record<string, T> {
  return reader.record(field, `expected attributes such as { region: eu }, found ${describe(field.node)}`, read);
}

function readValue(reader: FieldReader, field: Field): string {
  return reader.string(field, ROLLOUT_LIMITS.attributeLength);
}
