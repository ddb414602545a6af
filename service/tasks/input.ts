import type { StandardSchemaV1 } from '@standard-schema/spec';
import { LIMITS, type StoredValue } from '../../scheduler/model/index.js';
import type { TaskFunction } from '../executors/function/function-executor.js';
import { decodeValue } from '../values/decode.js';
import { encodeValue, pathOf, UnstorableValue } from '../values/encode.js';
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
export function storedInput(input: unknown, name = 'input', isOpaque = false): StoredValue {
  try {
    return encodeValue(input, name, LIMITS.inputDepth, { isOpaque });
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
  const stored = storedInput(input, 'input', isOpaque);
  const issues = schema && (await parse(schema, decodeValue(stored.value, stored.types))).issues;
  if (issues !== undefined) throw new TaskRejected(`${name}: ${describe(issues)}`, { cause: issues });
  return stored;
}

/** Wraps a function so that it receives the schema's output. */
export function parsingInput(schema: StandardSchemaV1 | undefined, work: TaskFunction): TaskFunction {
  if (schema === undefined) return work;
  return async (input, context) => {
    const parsed = await parse(schema, input);
    if (parsed.issues !== undefined) throw new PermanentFailure(describe(parsed.issues), { cause: parsed.issues });
    return work(parsed.value as never, context);
  };
}

/** An undefined input is stored as null, so if the schema rejects null, try undefined too. */
async function parse(schema: StandardSchemaV1, input: unknown): Promise<StandardSchemaV1.Result<unknown>> {
  const parsed = await schema['~standard'].validate(input);
  if (parsed.issues === undefined || input !== null) return parsed;
  const absent = await schema['~standard'].validate(undefined);
  return absent.issues === undefined ? absent : parsed;
}

function describe(issues: readonly StandardSchemaV1.Issue[]): string {
  const shown = issues.slice(0, ISSUES_SHOWN).map(({ path = [], message }) => {
    const keys = Array.from(path, (segment) => (typeof segment === 'object' ? segment.key : segment));
    return `${pathOf('input', keys)}: ${message}`;
  });
  return [...shown, ...(issues.length > ISSUES_SHOWN ? [`and ${issues.length - ISSUES_SHOWN} more`] : [])].join('; ');
}
