import { crc32 } from 'node:zlib';
import { z } from 'zod';
import { assert } from '../../runtime/assert.js';
import { namesInPath, type DescribedRoute } from '../http/api/described-route.js';

export const VALUE = 'google.protobuf.Value';
export const STRUCT = 'google.protobuf.Struct';

export type Field = {
  readonly name: string;
  readonly number: number;
  readonly label: '' | 'optional' | 'repeated';
  /** The name of a type, or the fields of a nested message. */
  readonly type: string | readonly Field[];
  readonly comment: string;
};

type Schema = z.core.JSONSchema.JSONSchema;

const SCALARS: Readonly<Record<string, string>> = Object.freeze({
  string: 'string',
  integer: 'int64',
  number: 'double',
  boolean: 'bool',
});

/** The highest field number to use. Protobuf reserves the numbers from 19,000 on. */
const FIELD_NUMBERS = 18_999;

/** The request message's fields: the HTTP route's path parameters, query and body. */
export function requestFields({ path, description: { query, definitions, json } }: DescribedRoute): readonly Field[] {
  const inPath = Object.fromEntries(namesInPath(path).map((name) => [name, z.string()]));
  const body = {
    ...(definitions !== undefined && { definitions: z.string().describe('a definitions file, YAML or JSON') }),
    ...(json !== undefined && { json: z.string().describe('the JSON body of the equivalent HTTP request') }),
  };
  const schema = z.toJSONSchema(z.strictObject({ ...inPath, ...query?.shape, ...body }));
  // Query parameters must be optional fields, because protobuf otherwise cannot distinguish 0 from an absent value.
  return fieldsOf({ ...schema, required: Object.keys({ ...inPath, ...body }) });
}

export function responseFields({ description: { response } }: DescribedRoute): readonly Field[] {
  if (response !== 'bytes') return fieldsOf(z.toJSONSchema(response));
  return [numbered({ name: 'chunk', label: '', type: 'bytes', comment: 'the next chunk of the file' })];
}

function fieldsOf({ properties = {}, required = [], additionalProperties }: Schema): readonly Field[] {
  const fields = Object.entries(properties).map(([name, schema]) =>
    fieldOf(name, schema as Schema, required.includes(name)),
  );
  if (additionalProperties !== false) {
    fields.push(numbered({ name: 'more', label: '', type: STRUCT, comment: 'all other fields, as in JSON' }));
  }
  assert(
    new Set(fields.map(({ number }) => number)).size === fields.length,
    'the field names of a message must hash to different numbers',
  );
  return fields;
}

function fieldOf(name: string, given: Schema, isRequired: boolean): Field {
  const variants = given.anyOf ?? [given.type].flat().map((type) => ({ ...given, type }) as Schema);
  const values = variants.filter(({ type }) => type !== 'null');
  const [schema = {}] = values.length === 1 ? values : [];
  const comment = given.description ?? schema.description ?? schema.enum?.join(', ') ?? '';
  if (schema.type === 'array')
    return numbered({ name, label: 'repeated', type: typeOf(schema.items as Schema), comment });
  const isAlwaysThere = isRequired && values.length === variants.length;
  return numbered({ name, label: isAlwaysThere ? '' : 'optional', type: typeOf(schema), comment });
}

function typeOf(schema: Schema): Field['type'] {
  return schema.type === 'object' ? fieldsOf(schema) : (SCALARS[String(schema.type)] ?? VALUE);
}

/** Derives the field number from the name, so adding, moving or removing a field never renumbers the others. */
function numbered(field: Omit<Field, 'number'>): Field {
  return { ...field, number: 1 + (crc32(field.name) % FIELD_NUMBERS) };
}
