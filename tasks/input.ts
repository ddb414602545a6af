import type { StandardSchemaV1 } from '@standard-schema/spec';
import { ABSENT_INPUT, LIMITS, storedValue, type StoredValue, type WorkInput } from '../scheduler/model/index.js';
import { WORK } from '../service/executors/function/context-keys.js';
import type { TaskFunction } from '../service/executors/function/function-executor.js';
import { decodeValue } from '../service/values/decode.js';
import { encodeValue, pathOf, UnstorableValue, type EncodeOptions } from '../service/values/encode.js';
import { PermanentFailure, TaskRejected } from './errors.js';

/** An option that validates the input of a task or workflow, and determines the input's TypeScript type. */
export interface SchemaOption<Schema extends StandardSchemaV1> {
  /**
   * A [Standard Schema](https://standardschema.dev), such as a zod or valibot schema. `submit` and `schedule` reject an
   * invalid input. The input is stored as given and parsed again for each attempt, so the handler gets the schema's
   * output. If an invalid input was submitted some other way, such as over HTTP, the run fails without a retry.
   */
  readonly schema: Schema;
}

const ISSUES_SHOWN = 10;

/** Copies the input into its stored form. Throws TaskRejected if it cannot be stored. */
export function storedInput(input: unknown, name = 'input', options: EncodeOptions = {}): StoredValue {
  try {
    return encodeValue(input, name, LIMITS.inputDepth, options);
  } catch (error) {
    throw error instanceof UnstorableValue ? new TaskRejected(error.message) : error;
  }
}

/** Separates the schema from the other options, which are data. Throws TaskRejected if it is not a Standard Schema. */
export function splitSchema<Options>(given: Options): [schema: StandardSchemaV1 | undefined, options: Options] {
  const { schema, ...options } = (given ?? {}) as Partial<SchemaOption<StandardSchemaV1>>;
  if (schema === undefined) return [undefined, given];
  const standard = (schema as Partial<StandardSchemaV1> | null)?.['~standard'];
  if (typeof standard?.validate === 'function') return [schema, options as Options];
  throw new TaskRejected('schema: is not a Standard Schema; use a schema from zod 3.24 or later, valibot or ArkType');
}

/** Like `storedInput`, but also checks the schema. It checks the decoded input, which is what a worker will see. */
export async function validInput(
  name: string,
  schema: StandardSchemaV1 | undefined,
  input: unknown,
  isOpaque = false,
): Promise<StoredValue> {
  const stored =
    schema !== undefined && input === undefined
      ? ABSENT_INPUT
      : storedInput(input, 'input', { isOpaque, notesUndefined: true });
  const issues = schema && (await parseInput(schema, decodeValue(stored.value, stored.types), stored)).issues;
  if (issues !== undefined) throw new TaskRejected(`${name}: ${describe(issues)}`, { cause: issues });
  return stored;
}

/** Wraps a function so that it receives the schema's output. */
export function parsingInput(schema: StandardSchemaV1 | undefined, work: TaskFunction): TaskFunction {
  if (schema === undefined) return work;
  return async (input, context) => {
    const parsed = await parseInput(schema, input, inputOfWork(context[WORK]));
    if (parsed.issues !== undefined) throw invalidInput(parsed.issues);
    return work(parsed.value as never, context);
  };
}

/** The stored form of an attempt's input. */
export function inputOfWork(work: WorkInput | undefined): StoredValue {
  return work?.executor.kind === 'function'
    ? storedValue(work.executor.input, work.executor.inputTypes)
    : { value: null };
}

export function invalidInput(issues: readonly StandardSchemaV1.Issue[]): PermanentFailure {
  return new PermanentFailure(describe(issues), { cause: issues });
}

/**
 * Parses the decoded input. A schema should accept the stored form of every input that it accepted as given. But
 * storing turns undefined into null, and drops undefined fields: `{ note: undefined }` comes back as `{}`. So if the
 * schema rejects the input, this puts those fields back, or tries the other of null and undefined.
 */
export async function parseInput(
  schema: StandardSchemaV1,
  input: unknown,
  { value, types }: StoredValue,
): Promise<StandardSchemaV1.Result<unknown>> {
  const isAbsent = input === null && types === ABSENT_INPUT.types;
  const parsed = await schema['~standard'].validate(isAbsent ? undefined : input);
  if (parsed.issues === undefined) return parsed;
  if (input !== null)
    return hasUndefinedField(types) ? schema['~standard'].validate(decodeValue(value, types, true)) : parsed;
  const swapped = await schema['~standard'].validate(isAbsent ? null : undefined);
  return swapped.issues === undefined ? swapped : parsed;
}

/** Whether the type notes of a stored value say that some field was undefined. */
function hasUndefinedField(types: StoredValue['types']): boolean {
  return typeof types === 'object' && types !== null
    ? Object.values(types).some(hasUndefinedField)
    : types === ABSENT_INPUT.types;
}

function describe(issues: readonly StandardSchemaV1.Issue[]): string {
  const shown = issues.slice(0, ISSUES_SHOWN).map(({ path = [], message }) => {
    const keys = Array.from(path, (segment) => (typeof segment === 'object' ? segment.key : segment));
    return `${pathOf('input', keys)}: ${message}`;
  });
  return [...shown, ...(issues.length > ISSUES_SHOWN ? [`and ${issues.length - ISSUES_SHOWN} more`] : [])].join('; ');
}
